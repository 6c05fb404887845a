package main

import (
	"context"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/scram"
)

func kafkaGoLogin(e errand) (sasl.Mechanism, error) {
	if e.Mechanism == sha512 {
		return scram.Mechanism(scram.SHA512, e.User, e.Password)
	}
	return scram.Mechanism(scram.SHA256, e.User, e.Password)
}

func kafkaGoProduce(ctx context.Context, e errand) error {
	login, err := kafkaGoLogin(e)
	if err != nil {
		return err
	}
	writer := &kafka.Writer{
		Addr: kafka.TCP(e.Brokers...), Transport: &kafka.Transport{TLS: e.tls, SASL: login},
		Topic: e.Topic, RequiredAcks: kafka.RequireAll, BatchTimeout: 10 * time.Millisecond,
	}
	defer writer.Close()
	var messages []kafka.Message
	for _, value := range e.values() {
		messages = append(messages, kafka.Message{Value: value})
	}
	return writer.WriteMessages(ctx, messages...)
}

func kafkaGoConsume(ctx context.Context, e errand) error {
	login, err := kafkaGoLogin(e)
	if err != nil {
		return err
	}
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: e.Brokers, Dialer: &kafka.Dialer{TLS: e.tls, SASLMechanism: login},
		Topic: e.Topic, GroupID: e.Group, MaxWait: 500 * time.Millisecond, JoinGroupBackoff: 50 * time.Millisecond,
	})
	defer reader.Close()
	var read []kafka.Message
	for range e.Count {
		message, err := reader.FetchMessage(ctx)
		if err != nil {
			return err
		}
		report(message.Value)
		read = append(read, message)
	}
	return reader.CommitMessages(ctx, read...)
}
