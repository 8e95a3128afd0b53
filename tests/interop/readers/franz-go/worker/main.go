// franz-go's part in tests/interop/restarts.py.
//
//	worker BOOTSTRAP TOPIC
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const pause = 100 * time.Millisecond

var (
	background   = context.Background()
	topic        = os.Args[2]
	errNoRecords = errors.New("no records")
)

func client(own ...kgo.Opt) *kgo.Client {
	common := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.MetadataMinAge(pause),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
	}
	created, err := kgo.NewClient(append(common, own...)...)
	if err != nil {
		log.Fatal(err)
	}
	return created
}

func repeat(name string, work func() error) {
	for ; ; time.Sleep(pause) {
		began := time.Now().UnixMilli()
		if err := work(); err == nil {
			fmt.Println(name, began)
		} else if err != errNoRecords {
			log.Println(name, err)
		}
	}
}

// write produces a record to each partition.
func write(producer *kgo.Client, value string) error {
	var records []*kgo.Record
	for partition := range int32(3) {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)})
	}
	return producer.ProduceSync(background, records...).FirstErr()
}

func transaction(producer *kgo.Client) error {
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	err := write(producer, "transactional")
	if err == nil {
		err = producer.EndTransaction(background, kgo.TryCommit)
	}
	if err != nil {
		return errors.Join(err, producer.EndTransaction(background, kgo.TryAbort))
	}
	return nil
}

func consume(protocol string, own ...kgo.Opt) {
	consumer := client(append(own, kgo.ConsumerGroup(topic+"-"+protocol), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())...)
	repeat(protocol, func() error {
		records := consumer.PollFetches(background).Records()
		if len(records) == 0 {
			return errNoRecords
		}
		return consumer.CommitRecords(background, records...)
	})
}

func main() {
	plain, transactional := client(), client(kgo.TransactionalID(topic))
	go repeat("produce", func() error { return write(plain, "plain") })
	go repeat("transaction", func() error { return transaction(transactional) })
	go consume("classic")
	consume("consumer", kgo.ServerSideBalancer(), kgo.Balancers(kgo.StickyBalancer()))
}
