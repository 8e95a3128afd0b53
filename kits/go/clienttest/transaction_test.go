package clienttest

import (
	"errors"
	"testing"
	"time"

	krafttest "github.com/kraft-rs/kraft/kits/go"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestATransactionTimesOut(t *testing.T) {
	cluster := krafttest.Start(t, krafttest.Combined(1), krafttest.Topic("t", 1))
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Brokers...), kgo.TransactionalID("slow"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("aborted")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	cluster.Advance(2 * time.Minute)
	if err := client.EndTransaction(t.Context(), kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
		t.Fatalf("the commit has returned %v", err)
	}
}
