// franz-go with its client for registries. ../programs.py describes the arguments, input and output.
package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

const idHeader = "__value_schema_id"

type job struct {
	Do, Key, Topic, Schema, Reference, Referenced, Message string
	Type                                                   sr.SchemaType
	Value                                                  json.RawMessage
	Values                                                 []string
	Topics                                                 []job
}

type fields = map[string]any

var (
	ctx      = context.Background()
	brokers  = kgo.SeedBrokers(strings.Split(os.Args[1], ",")...)
	registry = must(sr.NewClient(sr.URLs(os.Args[2])))
	producer = must(kgo.NewClient(brokers))
	framing  sr.ConfluentHeader
	output   sync.Mutex
	// By id or GUID. The library has no cache.
	codecs sync.Map
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func say(event, key string, more fields) {
	more["event"], more["key"] = event, key
	output.Lock()
	defer output.Unlock()
	must(os.Stdout.Write(append(must(json.Marshal(more)), '\n')))
}

// report returns whether another attempt may succeed.
func report(step, key string, err error) bool {
	response, isResponse := errors.AsType[*sr.ResponseError](err)
	_, isNetwork := errors.AsType[net.Error](err)
	passing := step == "produce" || isNetwork || isResponse && response.StatusCode >= 500
	say("failed", key, fields{"step": step, "passing": passing, "why": err.Error()})
	return passing
}

func register(it job) (sr.SubjectSchema, error) {
	referenced, err := registry.CreateSchema(ctx, it.Reference, sr.Schema{Type: it.Type, Schema: it.Referenced})
	if err != nil {
		return referenced, err
	}
	reference := sr.SchemaReference{Name: it.Reference, Subject: it.Reference, Version: referenced.Version}
	schema := sr.Schema{Type: it.Type, Schema: it.Schema, References: []sr.SchemaReference{reference}}
	return registry.CreateSchema(ctx, it.Topic+"-value", schema)
}

func write(it job) {
	entry, err := register(it)
	if err != nil {
		report("register", it.Key, err)
		return
	}
	say("registered", it.Key, fields{"id": entry.ID})
	own := must(newCodec(it.Type, it.Schema, map[string]string{it.Reference: it.Referenced}))
	index, payload, err := own.encode(it.Message, it.Value)
	payload = must(payload, err)
	prefixed := append(must(framing.AppendEncode(nil, entry.ID, index)), payload...)
	header := kgo.RecordHeader{Key: idHeader, Value: must(framing.AppendEncodeGUID(nil, entry.GUID, index))}
	results := producer.ProduceSync(ctx,
		&kgo.Record{Topic: it.Topic, Key: []byte(it.Key + " prefix"), Value: prefixed},
		&kgo.Record{Topic: it.Topic, Key: []byte(it.Key + " header"), Value: payload, Headers: []kgo.RecordHeader{header}})
	for _, result := range results {
		if result.Err != nil {
			report("produce", it.Key, result.Err)
		} else {
			say("written", string(result.Record.Key), fields{})
		}
	}
}

func lookUp(ctx context.Context, id int, guid string) (sr.Schema, error) {
	if guid == "" {
		return registry.SchemaByID(ctx, id)
	}
	entry, err := registry.SchemaByGUID(ctx, guid)
	return entry.Schema, err
}

// fetch makes a codec of the texts that the registry serves.
func fetch(id int, guid string) (codec, error) {
	key := [2]any{id, guid}
	if known, ok := codecs.Load(key); ok {
		return known.(codec), nil
	}
	entry, err := lookUp(ctx, id, guid)
	create := newCodec
	// The text of a descriptor keeps the place of a map's entry by spelling it out, which compilers refuse.
	if strings.Contains(entry.Schema, "option map_entry") {
		entry, err = lookUp(sr.WithParams(ctx, sr.Format("serialized")), id, guid)
		create = fromDescriptor
	}
	if err != nil {
		return nil, err
	}
	texts := map[string]string{}
	for _, it := range entry.References {
		referenced, err := registry.SchemaByVersion(ctx, it.Subject, it.Version)
		if err != nil {
			return nil, err
		}
		texts[it.Name] = referenced.Schema.Schema
	}
	made, err := create(entry.Type, entry.Schema, texts)
	if err == nil {
		codecs.Store(key, made)
	}
	return made, err
}

func plain(record *kgo.Record) (any, error) {
	framed := record.Value
	for _, it := range record.Headers {
		if it.Key == idHeader {
			framed = append(append([]byte{}, it.Value...), record.Value...)
		}
	}
	id, guid, rest, err := framing.DecodeIDOrGUID(framed)
	if err != nil {
		return nil, err
	}
	found, err := fetch(id, guid)
	if err != nil {
		return nil, err
	}
	return found.decode(rest)
}

func follow(it job) {
	consumer := must(kgo.NewClient(brokers))
	for _, topic := range it.Topics {
		consumer.AddConsumeTopics(topic.Topic)
	}
	for {
		consumer.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
			value, err := plain(record)
			for err != nil && report("read", string(record.Key), err) {
				time.Sleep(100 * time.Millisecond)
				value, err = plain(record)
			}
			if err == nil {
				say("read", string(record.Key), fields{"value": value})
			}
		})
	}
}

func decode(it job) {
	var values []any
	for _, text := range it.Values {
		value, err := plain(&kgo.Record{Value: must(hex.DecodeString(text))})
		if err != nil {
			report("read", it.Key, err)
			return
		}
		values = append(values, value)
	}
	say("read", it.Key, fields{"value": values})
}

func main() {
	input := json.NewDecoder(os.Stdin)
	for {
		var it job
		err := input.Decode(&it)
		if err == io.EOF {
			return
		}
		go map[string]func(job){"write": write, "follow": follow, "decode": decode}[it.Do](must(it, err))
	}
}
