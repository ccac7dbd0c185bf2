package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type load struct {
	addresses, codec string
	payload          []byte
	records, batch   int
	consumes         bool
}

func readLoad(arguments []string) (it load) {
	flags := flag.NewFlagSet("load", flag.ExitOnError)
	flags.StringVar(&it.addresses, "to", "", "addresses")
	flags.StringVar(&it.codec, "codec", "none", "none, lz4 or zstd")
	flags.IntVar(&it.records, "records", 0, "the number of records")
	flags.IntVar(&it.batch, "batch", 16384, "the bytes of a batch")
	flags.BoolVar(&it.consumes, "consume", false, "also read all records in a group")
	file := flags.String("payload", "", "a file with values of one size, one on each line")
	check(flags.Parse(arguments))

	time.AfterFunc(time.Minute, func() { log.Fatal("timed out") })
	it.payload = must(os.ReadFile(*file))
	return it
}

// Only writes as many bytes to a socket, a batch at a time.
func write(it load) {
	connection := must(net.Dial("tcp", it.addresses))
	all := it.records * bytes.IndexByte(it.payload, '\n')
	for sent := 0; sent < all; sent += it.batch {
		from := sent % (len(it.payload) - it.batch)
		must(connection.Write(it.payload[from : from+it.batch]))
	}
}

// Sends as cheaply as franz-go can: with pooled records, and without a copy of their values.
func produce(it load) {
	ctx := context.Background()
	values := bytes.Split(bytes.TrimRight(it.payload, "\n"), []byte("\n"))
	buffered := min(32_000_000, 256*it.batch) / len(values[0])
	topic := fmt.Sprintf("peer-%d", time.Now().UnixNano())
	codecs := map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}

	addresses := strings.Split(it.addresses, ",")
	producer := newClient(addresses, kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(5*time.Millisecond),
		kgo.MaxBufferedRecords(buffered+1), kgo.ProducerBatchMaxBytes(int32(it.batch)), kgo.ProducerBatchCompression(codecs[it.codec]))
	admin := kadm.NewClient(producer)
	must(admin.CreateTopic(ctx, 6, 1, nil, topic))

	var reading sync.WaitGroup
	if it.consumes {
		reading.Go(func() { consume(addresses, topic, it.records) })
	}

	// A Produce that blocks on a full buffer is costly, so this waits once for each eighth of the buffer.
	records := sync.Pool{New: func() any { return new(kgo.Record) }}
	eighth, window, acked := max(1, buffered/8), make(chan struct{}, 7), 0
	done := func(record *kgo.Record, err error) {
		check(err)
		records.Put(record)
		if acked++; acked%eighth == 0 {
			<-window
		}
	}
	for number := range it.records {
		if number%eighth == 0 {
			window <- struct{}{}
		}
		record := records.Get().(*kgo.Record)
		record.Value = values[number%len(values)]
		producer.Produce(ctx, record, done)
	}

	check(producer.Flush(ctx))
	reading.Wait()
	must(admin.DeleteTopic(ctx, topic))
}

func consume(addresses []string, topic string, records int) {
	consumer := newClient(addresses, kgo.ConsumeTopics(topic), kgo.ConsumerGroup(topic), kgo.MaxConcurrentFetches(3),
		kgo.FetchMaxBytes(5<<20), kgo.WithPools(new(pools)))
	for records > 0 {
		fetches := consumer.PollFetches(context.Background())
		check(fetches.Err())
		records -= fetches.NumRecords()
		fetches.EachRecord((*kgo.Record).Recycle)
	}
}

// Lets the consumer use its slices again.
type pools struct{ raw, records, plain sync.Pool }

func take[T any](pool *sync.Pool, length int) []T {
	if slice, ok := pool.Get().([]T); ok && cap(slice) >= length {
		return slice[:0]
	}
	return make([]T, 0, length+length/4)
}

func (it *pools) GetKRecords(length int) []kmsg.Record { return take[kmsg.Record](&it.raw, length) }
func (it *pools) PutKRecords(slice []kmsg.Record)      { it.raw.Put(slice) }
func (it *pools) GetRecords(length int) []kgo.Record   { return take[kgo.Record](&it.records, length) }
func (it *pools) PutRecords(slice []kgo.Record)        { it.records.Put(slice) }
func (it *pools) PutDecompressBytes(slice []byte)      { it.plain.Put(slice) }

func (it *pools) GetDecompressBytes(packed []byte, _ kgo.CompressionCodecType) []byte {
	return take[byte](&it.plain, 4*len(packed))
}
