// Copies `in` to `out` at least once and in order with sarama. A failed write ends the process.
package main

import (
	"context"
	"log"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

func main() {
	brokers := strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")
	config := sarama.NewConfig()
	config.Version = sarama.V3_6_0_0
	config.Net.MaxOpenRequests = 1
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Retry.Max, config.Producer.Retry.Backoff = 2000, 500*time.Millisecond
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.IsolationLevel = sarama.ReadCommitted

	producer, err := sarama.NewAsyncProducer(brokers, config)
	if err != nil {
		log.Fatal(err)
	}
	go func() { log.Fatal(<-producer.Errors()) }()
	go func() {
		for output := range producer.Successes() {
			close(output.Metadata.(chan bool))
		}
	}()

	group, err := sarama.NewConsumerGroup(brokers, "copy", config)
	for err == nil {
		err = group.Consume(context.Background(), []string{"in"}, relay{producer})
	}
	log.Fatal(err)
}

type relay struct{ producer sarama.AsyncProducer }

func (relay) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (relay) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim writes without waiting, and marks the offsets of delivered records in the order of the input.
func (r relay) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	marks := make(chan func(), 1000)
	go func() {
		defer close(marks)
		for input := range claim.Messages() {
			delivered := make(chan bool)
			key, value := sarama.ByteEncoder(input.Key), sarama.ByteEncoder(input.Value)
			r.producer.Input() <- &sarama.ProducerMessage{Topic: "out", Key: key, Value: value, Metadata: delivered}
			marks <- func() { <-delivered; session.MarkMessage(input, "") }
		}
	}()

	for mark := range marks {
		mark()
	}
	return nil
}
