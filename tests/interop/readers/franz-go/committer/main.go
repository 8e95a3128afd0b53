// Commits transactions one after the other, and prints their number: for tests/bench/transactions.py.
//
//	committer BOOTSTRAP TOPIC TRANSACTIONAL-ID RECORDS PARTITIONS SECONDS
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	records, partitions := must(strconv.Atoi(os.Args[4])), must(strconv.Atoi(os.Args[5]))
	duration := must(time.ParseDuration(os.Args[6] + "s"))
	client := must(kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Args[1], ",")...),
		kgo.DefaultProduceTopic(os.Args[2]), kgo.TransactionalID(os.Args[3]),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression())))
	defer client.Close()
	ctx, value := context.Background(), bytes.Repeat([]byte("x"), 100)
	transaction := func() {
		check(client.BeginTransaction())
		var written kgo.FirstErrPromise
		for number := range records {
			client.Produce(ctx, &kgo.Record{Value: value, Partition: int32(number % partitions)}, written.Promise())
		}
		check(client.Flush(ctx))
		check(written.Err())
		check(client.EndTransaction(ctx, kgo.TryCommit))
	}
	transaction()
	count := 0
	for end := time.Now().Add(duration); time.Now().Before(end); count++ {
		transaction()
	}
	fmt.Println(count)
}
