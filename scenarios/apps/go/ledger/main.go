// Ledger books each payment of `in` once in PostgreSQL: it marks the id as seen, and adds the entry in the same transaction.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"
)

var mistake = flag.String("mistake", "", "two-transactions or swallow-error")

type payment struct{ ID, Amount int64 }

// executor is a transaction, or the pool, which commits each statement.
type executor interface {
	Exec(ctx context.Context, sql string, arguments ...any) (pgconn.CommandTag, error)
}

func main() {
	flag.Parse()
	if !slices.Contains([]string{"", "two-transactions", "swallow-error"}, *mistake) {
		flag.Usage()
		os.Exit(2)
	}

	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()

	// An error ends the process. The next start resumes at the committed offsets.
	if err := run(running); err != nil && running.Err() == nil {
		log.Fatal(err)
	}
}

func run(running context.Context) error {
	pool, err := pgxpool.New(running, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer pool.Close()

	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumerGroup("ledger"),
		kgo.ConsumeTopics("in"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
	)
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()

	for {
		fetches := client.PollRecords(running, 100)
		if running.Err() != nil {
			return nil
		}
		fetches.EachError(func(topic string, partition int32, err error) {
			log.Printf("fetching %s-%d: %v", topic, partition, err)
		})

		batch := fetches.Records()
		for _, record := range batch {
			if err := handle(running, pool, record); err != nil {
				return err
			}
		}
		if err := client.CommitRecords(running, batch...); err != nil {
			return err
		}
		client.AllowRebalance()
	}
}

// handle retries until the database has the payment. That is safe even if only the answer to COMMIT was lost.
func handle(running context.Context, pool *pgxpool.Pool, record *kgo.Record) error {
	var p payment
	if err := json.Unmarshal(record.Value, &p); err != nil {
		return err
	}

	for running.Err() == nil {
		err := book(context.Background(), pool, p)
		if err == nil {
			return nil
		}

		log.Printf("booking %d: %v", p.ID, err)
		if *mistake == "swallow-error" {
			return nil
		}
		time.Sleep(time.Second)
	}
	return running.Err()
}

func book(ctx context.Context, pool *pgxpool.Pool, p payment) error {
	if *mistake == "two-transactions" {
		return markAndEnter(ctx, pool, p)
	}
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return markAndEnter(ctx, tx, p) })
}

func markAndEnter(ctx context.Context, db executor, p payment) error {
	marked, err := db.Exec(ctx, "INSERT INTO seen VALUES ($1) ON CONFLICT DO NOTHING", p.ID)
	if err != nil || marked.RowsAffected() == 0 {
		return err
	}
	_, err = db.Exec(ctx, "INSERT INTO entries VALUES ($1, $2)", p.ID, p.Amount)
	return err
}
