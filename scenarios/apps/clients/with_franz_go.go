// Copies `in` to `out` with franz-go. Its argument is at-least-once or transactions.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var ctx = context.Background()

func main() {
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumerGroup("copy"),
		kgo.ConsumeTopics("in"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RequireStableFetchOffsets(),
	}

	switch strings.Join(os.Args[1:], " ") {
	case "at-least-once":
		atLeastOnce(options)
	case "transactions":
		inTransactions(options)
	default:
		log.Fatal("give at-least-once or transactions")
	}
}

func atLeastOnce(options []kgo.Opt) {
	client, err := kgo.NewClient(append(options, kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll())...)
	check(err)

	for {
		if batch := records(client.PollRecords(ctx, 100)); len(batch) > 0 {
			check(write(batch, client))
			check(client.CommitRecords(ctx, batch...))
		}
		client.AllowRebalance()
	}
}

func inTransactions(options []kgo.Opt) {
	session, err := kgo.NewGroupTransactSession(append(options, kgo.TransactionalID("copy-"+os.Getenv("INSTANCE")))...)
	check(err)

	for {
		if batch := records(session.PollRecords(ctx, 100)); len(batch) > 0 {
			check(session.Begin())
			// After an abort, the session goes back to the committed offsets.
			_, err := session.End(ctx, write(batch, session.Client()) == nil)
			check(err)
		}
	}
}

func records(fetches kgo.Fetches) []*kgo.Record {
	fetches.EachError(func(_ string, _ int32, err error) {
		// The client connects and joins its group again by itself.
		if errors.As(err, new(*kerr.Error)) && !errors.As(err, new(*kgo.ErrGroupSession)) {
			log.Fatal(err)
		}
		log.Print(err)
	})
	return fetches.Records()
}

func write(batch []*kgo.Record, client *kgo.Client) error {
	var outputs []*kgo.Record
	for _, input := range batch {
		outputs = append(outputs, &kgo.Record{Topic: "out", Key: input.Key, Value: input.Value})
	}
	return client.ProduceSync(ctx, outputs...).FirstErr()
}

// check ends the process on an error. The next start resumes at the committed offsets.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
