// sarama. Arguments: bootstrap servers, a name, a group protocol (only classic).
// SARAMA_KAFKA_VERSION is a version of Kafka, or "default". Without it sarama uses its newest requests.
package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

var bootstrap, name, results = strings.Split(os.Args[1], ","), os.Args[2], os.Args[2] + "-results"

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func config() *sarama.Config {
	config := sarama.NewConfig()
	switch version := os.Getenv("SARAMA_KAFKA_VERSION"); version {
	case "":
		config.Version = sarama.MaxVersion
	case "default":
	default:
		var err error
		config.Version, err = sarama.ParseKafkaVersion(version)
		check(err)
	}
	return config
}

func idempotent() *sarama.Config {
	config := config()
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Net.MaxOpenRequests = 1
	return config
}

func produce(codec sarama.CompressionCodec, batch string) (values []string) {
	config := idempotent()
	config.Producer.Compression = codec
	producer, err := sarama.NewSyncProducer(bootstrap, config)
	check(err)
	var messages []*sarama.ProducerMessage
	for number := range 100 {
		value := sarama.StringEncoder(fmt.Sprintf("%s %d", batch, number))
		values = append(values, string(value))
		messages = append(messages, &sarama.ProducerMessage{Topic: name, Key: value, Value: value})
	}
	check(producer.SendMessages(messages))
	check(producer.Close())
	return values
}

// A member of the group sends to its channels what it reads, and how many partitions it has.
type member struct {
	group      sarama.ConsumerGroup
	values     chan string
	partitions chan int
	ended      chan error
}

func (m *member) Setup(session sarama.ConsumerGroupSession) error {
	m.partitions <- len(session.Claims()[name])
	return nil
}

func (m *member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (m *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		m.values <- string(message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}

func subscribed() *member {
	config := config()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Group.Heartbeat.Interval = 200 * time.Millisecond
	group, err := sarama.NewConsumerGroup(bootstrap, name, config)
	check(err)
	member := &member{group, make(chan string, 1000), make(chan int, 100), make(chan error, 1)}
	go func() {
		var err error
		for err == nil {
			err = group.Consume(context.Background(), []string{name}, member)
		}
		member.ended <- err
	}()
	return member
}

func (m *member) leave() {
	check(m.group.Close())
	if err := <-m.ended; err != sarama.ErrClosedConsumerGroup {
		panic(err)
	}
}

// Wait returns after the member was assigned this number of partitions.
func (m *member) wait(partitions int) {
	for <-m.partitions != partitions {
	}
}

func read(expected []string, members ...*member) {
	var found []string
	for len(found) < len(expected) {
		select {
		case value := <-members[0].values:
			found = append(found, value)
		case value := <-members[len(members)-1].values:
			found = append(found, value)
		}
	}
	slices.Sort(found)
	slices.Sort(expected)
	if !slices.Equal(found, expected) {
		panic(fmt.Sprintf("read %v instead of %v", found, expected))
	}
}

func main() {
	admin, err := sarama.NewClusterAdmin(bootstrap, config())
	check(err)
	check(admin.CreateTopic(name, &sarama.TopicDetail{NumPartitions: 3, ReplicationFactor: 3}, false))
	fmt.Println("create topic")

	var expected []string
	last, codecs := sarama.CompressionZSTD, "idempotent, gzip, snappy, lz4, zstd"
	if !config().Version.IsAtLeast(sarama.V2_1_0_0) {
		last, codecs = sarama.CompressionLZ4, strings.TrimSuffix(codecs, ", zstd")
	}
	for codec := sarama.CompressionNone; codec <= sarama.CompressionZSTD; codec++ {
		expected = append(expected, produce(min(codec, last), codec.String())...)
	}
	fmt.Println("produce:", codecs)

	first := subscribed()
	first.wait(3)
	read(expected, first)
	fmt.Println("subscribe")

	second := subscribed()
	select {
	case <-second.partitions:
	case err := <-second.ended:
		panic(err)
	}
	read(produce(sarama.CompressionNone, "shared"), first, second)
	second.leave()
	first.wait(3)
	read(produce(sarama.CompressionNone, "alone"), first)
	fmt.Println("rebalance")

	first.leave()
	expected = produce(sarama.CompressionNone, "later")
	third := subscribed()
	read(expected, third)
	fmt.Println("resume")

	groups, err := admin.ListConsumerGroups()
	check(err)
	described, err := admin.DescribeConsumerGroups([]string{name})
	check(err)
	if groups[name] != "consumer" || described[0].State != "Stable" || len(described[0].Members) != 1 {
		panic(fmt.Sprint(groups, described[0]))
	}
	third.leave()
	if sum := committed(admin); sum != 800 {
		panic(sum)
	}
	fmt.Println("describe group")

	transactions(admin)
	fmt.Println("transactions")

	if config().Version.IsAtLeast(sarama.V1_1_0_0) {
		check(admin.DeleteConsumerGroup(name))
		fmt.Println("delete group")
	}

	check(admin.DeleteTopic(results))
	check(admin.DeleteTopic(name))
	for exists := true; exists; {
		topics, err := admin.ListTopics()
		check(err)
		_, exists = topics[name]
	}
	fmt.Println("delete topic")
	check(admin.Close())
}
