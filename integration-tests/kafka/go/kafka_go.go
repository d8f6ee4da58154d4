package main

import (
	"context"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"
	"github.com/segmentio/kafka-go/sasl/scram"
)

func withKafkaGo(ctx context.Context, j job) (read []string) {
	var login sasl.Mechanism = plain.Mechanism{Username: j.user, Password: j.password}
	if j.mechanism != "PLAIN" {
		login = must(scram.Mechanism(scram.SHA512, j.user, j.password))
	}
	transport := kafka.Transport{TLS: j.tls, SASL: login}
	writer := kafka.Writer{Addr: kafka.TCP(j.brokers...), Topic: j.topic, Transport: &transport}
	var messages []kafka.Message
	for _, value := range j.values {
		messages = append(messages, kafka.Message{Value: []byte(value)})
	}
	check(writer.WriteMessages(ctx, messages...))
	check(writer.Close())

	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: j.brokers,
		GroupID: j.topic,
		Topic:   j.topic,
		Dialer:  &kafka.Dialer{TLS: j.tls, SASLMechanism: login},
	})
	for range j.values {
		read = append(read, string(must(reader.ReadMessage(ctx)).Value))
	}
	check(reader.Close())
	return read
}
