package main

import (
	"encoding/json"
	"math/big"
	"reflect"
	"time"

	"github.com/hamba/avro/v2"
)

type avroCodec struct{ schema avro.Schema }

type order struct {
	ID   int64             `avro:"id"`
	Note *string           `avro:"note"`
	Tags map[string]string `avro:"tags"`
	To   struct {
		City string `avro:"city"`
		Zip  int    `avro:"zip"`
	} `avro:"to"`
	Lines []struct {
		Item  string `avro:"item"`
		Count int    `avro:"count"`
	} `avro:"lines"`
}

func newAvro(text string, references map[string]string) (codec, error) {
	var names avro.SchemaCache
	for _, it := range references {
		if _, err := avro.ParseWithCache(it, "", &names); err != nil {
			return nil, err
		}
	}
	schema, err := avro.ParseWithCache(text, "", &names)
	return avroCodec{schema}, err
}

func (it avroCodec) encode(_ string, value []byte) ([]int, []byte, error) {
	var typed order
	if err := json.Unmarshal(value, &typed); err != nil {
		return nil, nil, err
	}
	payload, err := avro.Marshal(it.schema, typed)
	return nil, payload, err
}

func (it avroCodec) decode(data []byte) (any, error) {
	reader := avro.NewReader(nil, 0).Reset(data)
	value := reader.ReadNext(it.schema)
	if reader.Error != nil {
		return nil, reader.Error
	}
	return plainAvro(it.schema, value), nil
}

// plainAvro gives a decoded value the form that docs/schemas.md describes.
func plainAvro(schema avro.Schema, value any) any {
	switch schema := schema.(type) {
	case *avro.RefSchema:
		return plainAvro(schema.Schema(), value)
	case *avro.RecordSchema:
		for _, field := range schema.Fields() {
			value.(fields)[field.Name()] = plainAvro(field.Type(), value.(fields)[field.Name()])
		}
	case *avro.MapSchema:
		for key, it := range value.(fields) {
			value.(fields)[key] = plainAvro(schema.Values(), it)
		}
	case *avro.ArraySchema:
		for at, it := range value.([]any) {
			value.([]any)[at] = plainAvro(schema.Items(), it)
		}
	case *avro.UnionSchema:
		wrapper, _ := value.(fields)
		for name, it := range wrapper {
			branch, _ := schema.Types().Get(name)
			return plainAvro(branch, it)
		}
	case avro.LogicalTypeSchema:
		if logical := schema.Logical(); logical != nil {
			return plainLogical(logical, value)
		}
		return plainScalar(value)
	}
	return value
}

func plainLogical(logical avro.LogicalSchema, value any) any {
	switch logical.Type() {
	case avro.Decimal:
		return json.Number(value.(*big.Rat).FloatString(logical.(*avro.DecimalLogicalSchema).Scale()))
	case avro.Date:
		return value.(time.Time).Format(time.DateOnly)
	case avro.TimeMillis, avro.TimeMicros:
		return time.Time{}.Add(value.(time.Duration)).Format("15:04:05.000000")
	case avro.LocalTimestampMicros:
		return time.UnixMicro(value.(int64)).UTC().Format("2006-01-02T15:04:05.000000")
	}
	return value
}

func plainScalar(value any) any {
	switch it := reflect.ValueOf(value); it.Kind() {
	case reflect.Float32:
		return it.Float()
	case reflect.Slice, reflect.Array:
		letters := make([]rune, it.Len())
		for at := range letters {
			letters[at] = rune(it.Index(at).Uint())
		}
		return string(letters)
	}
	return value
}
