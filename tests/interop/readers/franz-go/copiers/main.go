// Members of a group that copy a topic with franz-go, each transaction with its records' offsets. Prints "committed" or
// "aborted" after each transaction, and records a history for tests/interop/history.py. Arguments: bootstrap servers,
// topic, topic of the copies, group, number of members, file of the history. With SASL_USERNAME and SASL_PASSWORD in the
// environment it uses SASL_SSL and PLAIN, and trusts SSL_CERT_FILE.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

const recordsPerTransaction = 50

type event struct {
	Process     string  `json:"process"`
	Event       string  `json:"event"`
	Transaction string  `json:"transaction,omitempty"`
	Isolation   string  `json:"isolation,omitempty"`
	Assignment  string  `json:"assignment,omitempty"`
	Records     [][]any `json:"records,omitempty"`
}

// A member of the group, with its part of the history.
type member struct {
	name    string
	history *os.File
	// Changes whenever the member may continue at another offset.
	assignment atomic.Int64
}

func (m *member) record(it event) {
	it.Process = m.name
	line, err := json.Marshal(it)
	if err == nil {
		// One write, so that the events of several processes do not mix.
		_, err = m.history.Write(append([]byte("\n"), line...))
	}
	if err != nil {
		panic(err)
	}
}

func listed(records []*kgo.Record, withOffsets bool) (list [][]any) {
	for _, record := range records {
		var offset any
		if withOffsets {
			offset = record.Offset
		}
		list = append(list, []any{fmt.Sprintf("%s/%d", record.Topic, record.Partition), offset, string(record.Value)})
	}
	return list
}

func (m *member) session() *kgo.GroupTransactSession {
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.ConsumeTopics(os.Args[2]), kgo.ConsumerGroup(os.Args[4]),
		kgo.TransactionalID(m.name), kgo.InstanceID(m.name), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.RequireStableFetchOffsets(),
		kgo.HeartbeatInterval(200 * time.Millisecond), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		// By default the pause doubles up to 5 s, also for each connection that a restarted broker has closed.
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }), kgo.RequestRetries(300),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { m.assignment.Add(1) })}
	if user := os.Getenv("SASL_USERNAME"); user != "" {
		options = append(options, kgo.DialTLS(), kgo.SASL(plain.Auth{User: user, Pass: os.Getenv("SASL_PASSWORD")}.AsMechanism()))
	}
	session, err := kgo.NewGroupTransactSession(options...)
	if err != nil {
		panic(err)
	}
	// Aborts the transaction that an earlier process has left open. Otherwise its partitions have no stable offsets.
	for err = errors.New("not begun"); err != nil; {
		_, _, err = session.Client().ProducerID(context.Background())
	}
	return session
}

func (m *member) poll(session *kgo.GroupTransactSession) []*kgo.Record {
	before := m.assignment.Load()
	// Errors are passing ones: a leader or a coordinator was killed.
	records := session.PollRecords(context.Background(), recordsPerTransaction).Records()
	if len(records) > 0 {
		// If the assignment changes during a poll, its records may be of either one.
		assignment := fmt.Sprintf("%d/%d-%d", os.Getpid(), before, m.assignment.Load())
		m.record(event{Event: "read", Isolation: "read_committed", Assignment: assignment, Records: listed(records, true)})
	}
	return records
}

// Sends copies of the records in a transaction, and asks for its commit if all are acknowledged.
func (m *member) copyRecords(session *kgo.GroupTransactSession, records []*kgo.Record, transaction string) {
	if err := session.Begin(); err != nil {
		panic(err)
	}
	var copies, acknowledged []*kgo.Record
	for _, record := range records {
		// The name tells this copy from those of aborted transactions.
		value := fmt.Appendf(nil, "%s %s", record.Value, transaction)
		copies = append(copies, &kgo.Record{Topic: os.Args[3], Partition: record.Partition, Value: value})
	}
	m.record(event{Event: "send", Transaction: transaction, Records: listed(copies, false)})
	results := session.ProduceSync(context.Background(), copies...)
	for _, result := range results {
		if result.Err == nil {
			acknowledged = append(acknowledged, result.Record)
		}
	}
	if len(acknowledged) > 0 {
		m.record(event{Event: "acknowledged", Transaction: transaction, Records: listed(acknowledged, true)})
	}
	failed := results.FirstErr()
	if failed == nil {
		m.record(event{Event: "commit", Transaction: transaction})
	}
	committed, err := session.End(context.Background(), kgo.TransactionEndTry(failed == nil))
	switch {
	case committed:
		m.record(event{Event: "committed", Transaction: transaction})
		fmt.Println("committed")
		return
	case err != nil: // the outcome is unknown
		fmt.Println("aborted:", err)
	default:
		m.record(event{Event: "aborted", Transaction: transaction})
		fmt.Println("aborted:", failed)
	}
	// The next poll begins at the committed offsets.
	m.assignment.Add(1)
}

func (m *member) run() {
	session := m.session()
	for number := 0; ; number++ {
		if records := m.poll(session); len(records) > 0 {
			m.copyRecords(session, records, fmt.Sprintf("%s/%d/%d", m.name, os.Getpid(), number))
		}
	}
}

func main() {
	members, err := strconv.Atoi(os.Args[5])
	if err != nil {
		panic(err)
	}
	history, err := os.OpenFile(os.Args[6], os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		panic(err)
	}
	for number := range members {
		go (&member{name: fmt.Sprintf("member-%d", number), history: history}).run()
	}
	select {}
}
