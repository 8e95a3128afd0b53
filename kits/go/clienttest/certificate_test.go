package clienttest

import (
	"testing"

	krafttest "github.com/kraft-rs/kraft/kits/go"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestAClientConnectsWithItsCertificate(t *testing.T) {
	config := krafttest.Start(t, krafttest.Combined(1), krafttest.Secure()).ClientConfig("")
	client, err := kgo.NewClient(kgo.SeedBrokers(config.Brokers...), kgo.DialTLSConfig(config.TLS))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
}
