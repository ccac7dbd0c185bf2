// Relay copies `in` to `out` at least once: it commits a batch only after the brokers have acknowledged all of it.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
)

var mistake = flag.String("mistake", "", "no-wait or read-uncommitted")

func main() {
	flag.Parse()
	if !slices.Contains([]string{"", "no-wait", "read-uncommitted"}, *mistake) {
		flag.Usage()
		os.Exit(2)
	}

	// An error ends the process. The next start resumes at the committed offsets.
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()

	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumerGroup("relay"),
		kgo.ConsumeTopics("in"),
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
	}
	if *mistake != "read-uncommitted" {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}

	client, err := kgo.NewClient(options...)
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

		if batch := fetches.Records(); len(batch) > 0 {
			if err := relay(client, batch); err != nil {
				return err
			}
		}
		client.AllowRebalance()
	}
}

// relay finishes its batch even after SIGTERM.
func relay(client *kgo.Client, batch []*kgo.Record) error {
	ctx := context.Background()

	var outputs []*kgo.Record
	for _, input := range batch {
		outputs = append(outputs, &kgo.Record{Topic: "out", Key: input.Key, Value: input.Value})
	}

	if *mistake == "no-wait" {
		for _, output := range outputs {
			client.Produce(ctx, output, nil)
		}
	} else if err := client.ProduceSync(ctx, outputs...).FirstErr(); err != nil {
		return err
	}

	return client.CommitRecords(ctx, batch...)
}
