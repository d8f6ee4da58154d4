package main

import (
	"context"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

// Sarama leaves SCRAM to its user.
type conversation struct{ *scram.ClientConversation }

func (c *conversation) Begin(user, password, authorized string) error {
	c.ClientConversation = must(scram.SHA512.NewClient(user, password, authorized)).NewConversation()
	return nil
}

type forwarder chan string

func (forwarder) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (forwarder) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (f forwarder) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	for message := range c.Messages() {
		s.MarkMessage(message, "")
		f <- string(message.Value)
	}
	return nil
}

func withSarama(ctx context.Context, j job) (read []string) {
	config := sarama.NewConfig()
	config.Net.TLS.Enable, config.Net.TLS.Config = true, j.tls
	login := &config.Net.SASL
	login.Enable, login.Mechanism = true, sarama.SASLMechanism(j.mechanism)
	login.User, login.Password = j.user, j.password
	login.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &conversation{} }
	config.Producer.Return.Successes = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest

	producer := must(sarama.NewSyncProducer(j.brokers, config))
	for _, value := range j.values {
		message := sarama.ProducerMessage{Topic: j.topic, Value: sarama.StringEncoder(value)}
		_, _, err := producer.SendMessage(&message)
		check(err)
	}
	check(producer.Close())

	group, values := must(sarama.NewConsumerGroup(j.brokers, j.topic, config)), make(forwarder)
	ctx, stop := context.WithCancel(ctx)
	go func() {
		check(group.Consume(ctx, []string{j.topic}, values))
		close(values)
	}()
	defer stop()
	for value := range values {
		if read = append(read, value); len(read) == len(j.values) {
			stop()
		}
	}
	check(group.Close())
	return read
}
