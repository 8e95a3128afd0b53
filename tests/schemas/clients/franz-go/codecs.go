package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/bufbuild/protocompile"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// A codec converts between plain JSON and what follows the id in a record.
type codec interface {
	encode(message string, value []byte) (index []int, payload []byte, err error)
	decode(data []byte) (any, error)
}

// newCodec takes the texts of the references by their names.
func newCodec(kind sr.SchemaType, text string, references map[string]string) (codec, error) {
	switch kind {
	case sr.TypeAvro:
		return newAvro(text, references)
	case sr.TypeProtobuf:
		return newProtobuf(text, references)
	}
	return newJSON(text, references)
}

// A registry knows this file without a reference, and the compiler does not.
const money = `syntax = "proto3"; package google.type; message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }`

type protobufCodec struct {
	file         protoreflect.FileDescriptor
	isDescriptor bool
}

func compile(name string, texts map[string]string) (protoreflect.FileDescriptor, error) {
	sources := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(texts)}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(sources)}
	files, err := compiler.Compile(ctx, name)
	if err != nil {
		return nil, err
	}
	return files[0], nil
}

func newProtobuf(text string, references map[string]string) (codec, error) {
	references["own.proto"], references["google/type/money.proto"] = text, money
	file, err := compile("own.proto", references)
	return protobufCodec{file, false}, err
}

func fromDescriptor(_ sr.SchemaType, encoded string, references map[string]string) (codec, error) {
	var own descriptorpb.FileDescriptorProto
	if err := proto.Unmarshal(must(base64.StdEncoding.DecodeString(encoded)), &own); err != nil {
		return nil, err
	}
	var imports protoregistry.Files
	for _, name := range own.Dependency {
		file, err := compile(name, references)
		if err == nil {
			err = imports.RegisterFile(file)
		}
		if err != nil {
			return nil, err
		}
	}
	file, err := protodesc.NewFile(&own, &imports)
	return protobufCodec{file, true}, err
}

// The library leaves the indexes to its user. These count the messages of the text, as Java's serializer does.
func written(all protoreflect.MessageDescriptors) (messages []protoreflect.MessageDescriptor) {
	for at := range all.Len() {
		if !all.Get(at).IsMapEntry() {
			messages = append(messages, all.Get(at))
		}
	}
	return messages
}

func find(all protoreflect.MessageDescriptors, name string) ([]int, protoreflect.MessageDescriptor) {
	for at, message := range written(all) {
		if string(message.FullName()) == name {
			return []int{at}, message
		}
		if index, inner := find(message.Messages(), name); inner != nil {
			return slices.Insert(index, 0, at), inner
		}
	}
	return nil, nil
}

func (it protobufCodec) encode(name string, value []byte) ([]int, []byte, error) {
	index, kind := find(it.file.Messages(), name)
	message := dynamicpb.NewMessage(kind)
	if err := protojson.Unmarshal(value, message); err != nil {
		return nil, nil, err
	}
	payload, err := proto.Marshal(message)
	return index, payload, err
}

func (it protobufCodec) decode(data []byte) (any, error) {
	index, payload, err := framing.DecodeIndex(data, 0)
	if err != nil {
		return nil, err
	}
	var kind protoreflect.MessageDescriptor
	all := it.file.Messages()
	for _, at := range index {
		switch {
		// Of the clients that send descriptors, Python counts the entries of maps, and JavaScript does not.
		case it.isDescriptor && at < all.Len() && !all.Get(at).IsMapEntry():
			kind = all.Get(at)
		case at < len(written(all)):
			kind = written(all)[at]
		default:
			return nil, fmt.Errorf("the message indexes %v are out of range", index)
		}
		all = kind.Messages()
	}
	message := dynamicpb.NewMessage(kind)
	if err := proto.Unmarshal(payload, message); err != nil {
		return nil, err
	}
	text, err := protojson.Marshal(message)
	return json.RawMessage(text), err
}

type jsonCodec struct{ schema *jsonschema.Schema }

func newJSON(text string, references map[string]string) (codec, error) {
	references["own.json"] = text
	compiler := jsonschema.NewCompiler()
	for name, it := range references {
		document, err := jsonschema.UnmarshalJSON(bytes.NewReader([]byte(it)))
		if err == nil {
			err = compiler.AddResource(name, document)
		}
		if err != nil {
			return nil, err
		}
	}
	schema, err := compiler.Compile("own.json")
	return jsonCodec{schema}, err
}

func (it jsonCodec) encode(_ string, value []byte) ([]int, []byte, error) {
	_, err := it.decode(value)
	return nil, value, err
}

func (it jsonCodec) decode(data []byte) (any, error) {
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	return value, it.schema.Validate(value)
}
