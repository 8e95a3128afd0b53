// Package containers runs the Kafka module of Testcontainers for Go, with the name of the real image.
package containers

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTakesThePlaceOfConfluentsImage(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	began := time.Now()
	container, err := kafka.Run(ctx, "confluentinc/confluent-local:7.5.0")
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println("Go: ready after", time.Since(began).Round(time.Millisecond))
	brokers, err := container.Brokers(ctx)
	if err != nil {
		t.Fatal(err)
	}
	producesAndConsumes(ctx, t, brokers)

	// Unlike the others, this module stops its containers in an orderly way, and ends them after ten seconds.
	began = time.Now()
	if err := container.Terminate(ctx); err != nil {
		t.Fatal(err)
	}
	took := time.Since(began)
	fmt.Println("Go: stopped and removed after", took.Round(time.Millisecond))
	if took > 8*time.Second {
		t.Fatal("the container does not stop when it is asked to")
	}
}

func producesAndConsumes(ctx context.Context, t *testing.T, brokers []string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.AllowAutoTopicCreation(),
		kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for number := range 100 {
		record := &kgo.Record{Topic: "orders", Value: fmt.Append(nil, "order ", number)}
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	for received := 0; received < 100; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(record *kgo.Record) {
			if expected := fmt.Sprint("order ", received); string(record.Value) != expected {
				t.Fatalf("%s instead of %s", record.Value, expected)
			}
			received++
		})
	}
}
