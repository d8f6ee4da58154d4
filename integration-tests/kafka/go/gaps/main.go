// Reads partition 0 of topics from several offsets, with one of Go's Kafka clients in its default
// settings. Input and output are JSON: the starts, and for each the offsets that were read.
//
//	gaps CLIENT BROKER
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Last is the offset of the partition's last record.
type start struct {
	Topic        string
	Offset, Last int64
}

// Each opens a reader, which returns the next offsets, or none once the time is over.
var clients = map[string]func(context.Context, string, start) func() []int64{
	"sarama":   withSarama,
	"kafka-go": withKafkaGo,
	"franz-go": withFranzGo,
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func withSarama(ctx context.Context, broker string, from start) func() []int64 {
	consumer := must(sarama.NewConsumer([]string{broker}, sarama.NewConfig()))
	partition := must(consumer.ConsumePartition(from.Topic, 0, from.Offset))
	return func() []int64 {
		select {
		case message := <-partition.Messages():
			return []int64{message.Offset}
		case <-ctx.Done():
			return nil
		}
	}
}

func withKafkaGo(ctx context.Context, broker string, from start) func() []int64 {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{broker}, Topic: from.Topic})
	check(reader.SetOffset(from.Offset))
	return func() []int64 {
		if message, err := reader.ReadMessage(ctx); err == nil {
			return []int64{message.Offset}
		}
		return nil
	}
}

func withFranzGo(ctx context.Context, broker string, from start) func() []int64 {
	offsets := map[string]map[int32]kgo.Offset{from.Topic: {0: kgo.NewOffset().At(from.Offset)}}
	client := must(kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumePartitions(offsets)))
	return func() (read []int64) {
		for _, record := range client.PollFetches(ctx).Records() {
			read = append(read, record.Offset)
		}
		return read
	}
}

func main() {
	var starts []start
	check(json.NewDecoder(os.Stdin).Decode(&starts))
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Second)
	defer cancel()
	read := make([][]int64, len(starts))
	var readers sync.WaitGroup
	for number, from := range starts {
		readers.Go(func() {
			next := clients[os.Args[1]](ctx, os.Args[2], from)
			for more := next(); len(more) > 0; more = next() {
				if read[number] = append(read[number], more...); more[len(more)-1] >= from.Last {
					return
				}
			}
		})
	}
	readers.Wait()
	check(json.NewEncoder(os.Stdout).Encode(read))
}
