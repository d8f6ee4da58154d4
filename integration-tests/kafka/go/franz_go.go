package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func withFranzGo(ctx context.Context, j job) (read []string) {
	login := plain.Auth{User: j.user, Pass: j.password}.AsMechanism()
	if j.mechanism != "PLAIN" {
		login = scram.Auth{User: j.user, Pass: j.password}.AsSha512Mechanism()
	}
	client := must(kgo.NewClient(
		kgo.SeedBrokers(j.brokers...),
		kgo.DialTLSConfig(j.tls),
		kgo.SASL(login),
		kgo.ConsumerGroup(j.topic),
		kgo.ConsumeTopics(j.topic),
	))
	defer client.Close()
	for _, value := range j.values {
		check(client.ProduceSync(ctx, &kgo.Record{Topic: j.topic, Value: []byte(value)}).FirstErr())
	}
	for len(read) < len(j.values) {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		fetches.EachRecord(func(it *kgo.Record) { read = append(read, string(it.Value)) })
	}
	check(client.CommitUncommittedOffsets(ctx))
	return read
}
