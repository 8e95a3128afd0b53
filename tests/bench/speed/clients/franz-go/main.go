// One whole test with franz-go. It prints the milliseconds of each phase.
//
//	cluster            uses the topic `orders` of KAFKA_BOOTSTRAP_SERVERS
//	fake               uses kfake, in this process
//	fake COMMAND...    runs another client's test on kfake
//	nothing            only starts the program
//
// With FRANZ_DEBUG=1 the clients log their requests.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

const topic, records = "orders", 100

var phaseBegan = time.Now()

func done(phase string) {
	fmt.Printf("%7.1f ms  %s\n", 1000*time.Since(phaseBegan).Seconds(), phase)
	phaseBegan = time.Now()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect(brokers []string, options ...kgo.Opt) *kgo.Client {
	if os.Getenv("FRANZ_DEBUG") != "" {
		now := func() string { return time.Now().Format("05.0000 ") }
		options = append(options, kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelDebug, now)))
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(brokers...))...)
	check(err)
	return client
}

func test(brokers []string) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	producer := connect(brokers, kgo.DefaultProduceTopic(topic))
	var written []*kgo.Record
	for number := range records {
		written = append(written, kgo.StringRecord(strconv.Itoa(number)))
	}
	check(producer.ProduceSync(ctx, written...).FirstErr())
	done("produce")
	consumer := connect(brokers, kgo.ConsumerGroup("g"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.FetchMaxWait(10*time.Millisecond))
	for read := 0; read < records; {
		fetches := consumer.PollFetches(ctx)
		check(fetches.Err())
		read += fetches.NumRecords()
	}
	done("join and read")
	check(consumer.CommitUncommittedOffsets(ctx))
	done("commit")
	consumer.Close()
	producer.Close()
	done("close")
}

func onFake(command []string) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(4, topic))
	check(err)
	done("start the fake")
	if len(command) == 0 {
		test(fake.ListenAddrs())
	} else {
		client := exec.Command(command[0], command[1:]...)
		client.Env = append(os.Environ(), "KAFKA_BOOTSTRAP_SERVERS="+strings.Join(fake.ListenAddrs(), ","))
		client.Stdout, client.Stderr = os.Stdout, os.Stderr
		check(client.Run())
		done("the whole command")
	}
	fake.Close()
	done("stop the fake")
}

func main() {
	const usage = "the arguments are: cluster | fake [COMMAND...] | nothing"
	if len(os.Args) < 2 {
		log.Fatal(usage)
	}
	switch os.Args[1] {
	case "cluster":
		test(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ","))
	case "fake":
		onFake(os.Args[2:])
	case "nothing":
	default:
		log.Fatal(usage)
	}
}
