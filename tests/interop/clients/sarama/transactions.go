package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/IBM/sarama"
)

func transactional() sarama.SyncProducer {
	config := idempotent()
	config.Producer.Transaction.ID = name
	config.Producer.Partitioner = sarama.NewManualPartitioner
	producer, err := sarama.NewSyncProducer(bootstrap, config)
	check(err)
	return producer
}

// Begin begins a transaction with a record in each partition.
func begin(producer sarama.SyncProducer, batch string) (values []string) {
	check(producer.BeginTxn())
	var messages []*sarama.ProducerMessage
	for number := range int32(3) {
		value := sarama.StringEncoder(fmt.Sprintf("%s %d", batch, number))
		values = append(values, string(value))
		messages = append(messages, &sarama.ProducerMessage{Topic: name, Partition: number, Value: value})
	}
	check(producer.SendMessages(messages))
	return values
}

// A processor writes a result for each record, in a transaction with the record's offset. Every third one is aborted.
type processor struct {
	sync.Mutex
	producer     sarama.SyncProducer
	transactions int
	remaining    int
	done         []string
}

func (p *processor) Setup(sarama.ConsumerGroupSession) error { return nil }

func (p *processor) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim ends the session after an aborted transaction. The next one begins at the committed offsets.
func (p *processor) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		if !p.process(session, message) {
			break
		}
	}
	return nil
}

func (p *processor) process(session sarama.ConsumerGroupSession, message *sarama.ConsumerMessage) (goesOn bool) {
	p.Lock()
	defer p.Unlock()
	check(p.producer.BeginTxn())
	result := &sarama.ProducerMessage{Topic: results, Value: sarama.ByteEncoder(message.Value)}
	check(p.producer.SendMessages([]*sarama.ProducerMessage{result}))
	group := sarama.NewConsumerGroupMetadataFromSession(session, name, nil)
	check(p.producer.AddMessageToTxnWithGroupMetadata(message, group, nil))
	p.transactions++
	if p.transactions%3 == 0 {
		check(p.producer.AbortTxn())
		return false
	}
	check(p.producer.CommitTxn())
	p.done = append(p.done, string(message.Value))
	p.remaining--
	return p.remaining > 0
}

func process(producer sarama.SyncProducer, count int) []string {
	config := config()
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.Offsets.AutoCommit.Enable = false
	group, err := sarama.NewConsumerGroup(bootstrap, name, config)
	check(err)
	processor := &processor{producer: producer, remaining: count}
	for processor.remaining > 0 {
		check(group.Consume(context.Background(), []string{name}, processor))
	}
	check(group.Close())
	return processor.done
}

// Fence lets another producer with the same transactional id abort the transaction of this one, and fence it.
func fence(producer sarama.SyncProducer) {
	successor := producer
	for _, value := range []string{"fenced", "last"} {
		if value == "last" {
			successor = transactional()
		}
		check(successor.BeginTxn())
		message := &sarama.ProducerMessage{Topic: results, Value: sarama.StringEncoder(value)}
		check(successor.SendMessages([]*sarama.ProducerMessage{message}))
	}
	check(successor.CommitTxn())
	check(successor.Close())
	fenced := sarama.ErrProducerFenced
	if !config().Version.IsAtLeast(sarama.V2_7_0_0) {
		fenced = sarama.ErrInvalidProducerEpoch
	}
	if err := producer.CommitTxn(); !errors.Is(err, fenced) {
		panic(fmt.Sprint("two producers have the same transactional id: ", err))
	}
}

// CommittedResults returns all committed results, up to the last one.
func committedResults() (found []string) {
	config := config()
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	consumer, err := sarama.NewConsumer(bootstrap, config)
	check(err)
	partition, err := consumer.ConsumePartition(results, 0, sarama.OffsetOldest)
	check(err)
	for !slices.Contains(found, "last") {
		found = append(found, string((<-partition.Messages()).Value))
	}
	check(partition.Close())
	check(consumer.Close())
	return found
}

func transactions(admin sarama.ClusterAdmin) {
	check(admin.CreateTopic(results, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 3}, false))
	producer := transactional()
	expected := begin(producer, "committed")
	check(producer.CommitTxn())
	begin(producer, "aborted")
	check(producer.AbortTxn())
	expected = append(expected, begin(producer, "next")...)
	check(producer.CommitTxn())
	processed := process(producer, len(expected))
	fence(producer)
	if found := committedResults(); !slices.Equal(found, append(processed, "last")) {
		panic(fmt.Sprintf("read %v instead of %v", found, processed))
	}
	slices.Sort(processed)
	slices.Sort(expected)
	if !slices.Equal(processed, expected) {
		panic(fmt.Sprintf("processed %v instead of %v", processed, expected))
	}
	// In each partition: three records, and the markers between them.
	if sum := committed(admin); sum != 815 {
		panic(sum)
	}
}

// Committed returns the sum of the group's committed offsets.
func committed(admin sarama.ClusterAdmin) (sum int64) {
	offsets, err := admin.ListConsumerGroupOffsets(name, map[string][]int32{name: {0, 1, 2}})
	check(err)
	for partition := range int32(3) {
		sum += offsets.GetBlock(name, partition).Offset
	}
	return sum
}
