package main

import (
	"context"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Every client of ./compare speaks like this, so that its own start is not timed.
func awaitAddresses() []string {
	time.AfterFunc(time.Minute, func() { log.Fatal("timed out") })
	fmt.Println("waiting")

	var addresses string
	must(fmt.Scanln(&addresses))
	return strings.Split(addresses, ",")
}

func newClient(addresses []string, options ...kgo.Opt) *kgo.Client {
	usual := []kgo.Opt{kgo.SeedBrokers(addresses...), kgo.DisableClientMetrics(), kgo.MetadataMinAge(10 * time.Millisecond)}
	return must(kgo.NewClient(append(usual, options...)...))
}

func firstWithFranzGo(addresses []string) {
	ctx := context.Background()
	producer := newClient(addresses, kgo.ProducerLinger(0))
	must(kadm.NewClient(producer).CreateTopic(ctx, 1, 1, nil, "t"))
	check(producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("x")}).FirstErr())

	consumer := newClient(addresses, kgo.ConsumeTopics("t"), kgo.ConsumerGroup("g"))
	check(consumer.PollFetches(ctx).Err())
	fmt.Println("read")

	writer := newClient(addresses, kgo.ProducerLinger(0), kgo.TransactionalID("w"))
	check(writer.BeginTransaction())
	check(writer.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("y")}).FirstErr())
	check(writer.EndTransaction(ctx, kgo.TryCommit))
	fmt.Println("committed")

	for _, client := range []*kgo.Client{consumer, producer, writer} {
		client.Close()
	}
	fmt.Println("closed")
}

type firstReader struct{ stop context.CancelFunc }

func (firstReader) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (firstReader) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (reader firstReader) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	<-claim.Messages()
	fmt.Println("read")
	reader.stop()
	return nil
}

func firstWithSarama(addresses []string) {
	config := sarama.NewConfig()
	config.Version = sarama.V3_9_0_0
	config.Producer.Return.Successes = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest

	admin := must(sarama.NewClusterAdmin(addresses, config))
	check(admin.CreateTopic("t", &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false))
	producer := must(sarama.NewSyncProducer(addresses, config))
	check(producer.SendMessages([]*sarama.ProducerMessage{{Topic: "t", Value: sarama.StringEncoder("x")}}))

	group := must(sarama.NewConsumerGroup(addresses, "g", config))
	ctx, stop := context.WithCancel(context.Background())
	check(group.Consume(ctx, []string{"t"}, firstReader{stop}))

	transactional := *config
	transactional.Net.MaxOpenRequests = 1
	transactional.Producer.Idempotent = true
	transactional.Producer.RequiredAcks = sarama.WaitForAll
	transactional.Producer.Transaction.ID = "w"
	writer := must(sarama.NewSyncProducer(addresses, &transactional))
	check(writer.BeginTxn())
	check(writer.SendMessages([]*sarama.ProducerMessage{{Topic: "t", Value: sarama.StringEncoder("y")}}))
	check(writer.CommitTxn())
	fmt.Println("committed")

	for _, end := range []func() error{group.Close, producer.Close, writer.Close, admin.Close} {
		check(end())
	}
	fmt.Println("closed")
}
