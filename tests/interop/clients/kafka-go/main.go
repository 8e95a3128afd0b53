// segmentio/kafka-go. Arguments: bootstrap servers, a name, a group protocol (only classic).
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
)

var (
	servers, name = strings.Split(os.Args[1], ","), os.Args[2]
	client        = &kafka.Client{Addr: kafka.TCP(servers...)}
	background    = context.Background()
)

func check(errs ...error) {
	if err := errors.Join(errs...); err != nil {
		panic(err)
	}
}

func produce(batch string, codec kafka.Compression) (values []string) {
	writer := kafka.Writer{
		Addr: kafka.TCP(servers...), Topic: name, RequiredAcks: kafka.RequireAll, Compression: codec,
		BatchTimeout: 5 * time.Millisecond,
	}
	var messages []kafka.Message
	for number := range 100 {
		value := fmt.Sprintf("%s %d", batch, number)
		values = append(values, value)
		messages = append(messages, kafka.Message{Key: []byte(value), Value: []byte(value)})
	}
	check(writer.WriteMessages(background, messages...), writer.Close())
	return values
}

// The values that all members of the group have read.
var values = make(chan string, 1000)

func subscribed() *kafka.Reader {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: servers, GroupID: name, Topic: name, HeartbeatInterval: 200 * time.Millisecond,
		MaxWait: 100 * time.Millisecond,
	})
	go func() {
		for {
			message, err := reader.ReadMessage(background)
			if errors.Is(err, io.EOF) {
				return
			}
			check(err)
			values <- string(message.Value)
		}
	}()
	return reader
}

func read(expected []string) {
	var found []string
	for len(found) < len(expected) {
		found = append(found, <-values)
	}
	slices.Sort(found)
	slices.Sort(expected)
	if !slices.Equal(found, expected) {
		panic(fmt.Sprintf("read %v instead of %v", found, expected))
	}
}

// The numbers of partitions that the members of the group have.
func shares() (shares []int) {
	described, err := client.DescribeGroups(background, &kafka.DescribeGroupsRequest{GroupIDs: []string{name}})
	check(err, described.Groups[0].Error)
	for _, member := range described.Groups[0].Members {
		for _, topic := range member.MemberAssignments.Topics {
			shares = append(shares, len(topic.Partitions))
		}
	}
	slices.Sort(shares)
	return shares
}

func wait(partitions ...int) {
	for !slices.Equal(shares(), partitions) {
	}
}

func committed() (sum int64) {
	topics := map[string][]int{name: {0, 1, 2}}
	offsets, err := client.OffsetFetch(background, &kafka.OffsetFetchRequest{GroupID: name, Topics: topics})
	check(err, offsets.Error)
	for _, partition := range offsets.Topics[name] {
		check(partition.Error)
		sum += partition.CommittedOffset
	}
	return sum
}

func main() {
	topic := kafka.TopicConfig{Topic: name, NumPartitions: 3, ReplicationFactor: 3}
	created, err := client.CreateTopics(background, &kafka.CreateTopicsRequest{Topics: []kafka.TopicConfig{topic}})
	check(err, created.Errors[name])
	fmt.Println("create topic")

	var expected []string
	for codec := kafka.Compression(0); codec <= kafka.Zstd; codec++ {
		expected = append(expected, produce(codec.String(), codec)...)
	}
	fmt.Println("produce: gzip, snappy, lz4, zstd")

	first := subscribed()
	read(expected)
	fmt.Println("subscribe")

	second := subscribed()
	wait(1, 2)
	read(produce("shared", 0))
	check(second.Close())
	wait(3)
	read(produce("alone", 0))
	fmt.Println("rebalance")

	check(first.Close())
	expected = produce("later", 0)
	third := subscribed()
	read(expected)
	fmt.Println("resume")

	groups, err := client.ListGroups(background, &kafka.ListGroupsRequest{})
	check(err, groups.Error)
	if !slices.ContainsFunc(groups.Groups, func(group kafka.ListGroupsResponseGroup) bool { return group.GroupID == name }) {
		panic(groups)
	}
	wait(3)
	for committed() != 800 {
	}
	check(third.Close())
	fmt.Println("describe group")

	deleted, err := client.DeleteGroups(background, &kafka.DeleteGroupsRequest{GroupIDs: []string{name}})
	check(err, deleted.Errors[name])
	fmt.Println("delete group")

	gone, err := client.DeleteTopics(background, &kafka.DeleteTopicsRequest{Topics: []string{name}})
	check(err, gone.Errors[name])
	for exists := true; exists; {
		metadata, err := client.Metadata(background, &kafka.MetadataRequest{})
		check(err)
		exists = slices.ContainsFunc(metadata.Topics, func(topic kafka.Topic) bool { return topic.Name == name })
	}
	fmt.Println("delete topic")
}
