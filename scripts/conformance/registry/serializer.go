// The serde of franz-go, as exchange.py calls it.
package main

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// The Avro codec wants the types of the schema, which a JSON number lacks.
type richOrder struct {
	ID      int            `avro:"id"`
	Total   int64          `avro:"total"`
	Price   float64        `avro:"price"`
	Paid    bool           `avro:"paid"`
	Note    *string        `avro:"note"`
	Tags    []string       `avro:"tags"`
	Counts  map[string]int `avro:"counts"`
	Address struct {
		City string `avro:"city"`
	} `avro:"address"`
}

func fromJSON(schema sr.Schema, row json.RawMessage) ([]byte, error) {
	switch schema.Type {
	case sr.TypeAvro:
		var value richOrder
		check(json.Unmarshal(row, &value))
		return avro.Marshal(avro.MustParse(schema.Schema), value)
	case sr.TypeProtobuf:
		filled := message(schema)
		check(protojson.Unmarshal(row, filled))
		return proto.Marshal(filled)
	}
	return row, nil
}

func toJSON(schema sr.Schema, payload []byte) []byte {
	switch schema.Type {
	case sr.TypeAvro:
		var value any
		check(avro.Unmarshal(avro.MustParse(schema.Schema), payload, &value))
		return must(json.Marshal(value))
	case sr.TypeProtobuf:
		filled := message(schema)
		check(proto.Unmarshal(payload, filled))
		return must(protojson.Marshal(filled))
	}
	return payload
}

func serde(id int, schema sr.Schema) *sr.Serde {
	options := []sr.EncodingOpt{
		sr.EncodeFn(func(row any) ([]byte, error) { return fromJSON(schema, row.(json.RawMessage)) }),
		sr.DecodeFn(func(payload []byte, row any) error { return json.Unmarshal(toJSON(schema, payload), row) }),
	}
	if schema.Type == sr.TypeProtobuf {
		options = append(options, sr.Index(0))
	}

	serde := sr.NewSerde()
	serde.Register(id, json.RawMessage{}, options...)
	return serde
}

func serialize(client *sr.Client, action, kind, topic string) {
	input := must(io.ReadAll(os.Stdin))
	if action == "write" {
		var task struct {
			Schema string
			Row    json.RawMessage
		}
		check(json.Unmarshal(input, &task))
		schema := sr.Schema{Schema: task.Schema}
		check(schema.Type.UnmarshalText([]byte(kind)))

		id := must(client.CreateSchema(ctx, topic+"-value", schema)).ID
		fmt.Printf("%x\n", must(serde(id, schema).Encode(task.Row)))
		return
	}

	value := must(hex.DecodeString(string(input)))
	id, _, err := new(sr.ConfluentHeader).DecodeID(value)
	check(err)
	var row json.RawMessage
	check(serde(id, must(client.SchemaByID(ctx, id))).Decode(value, &row))
	fmt.Println(string(row))
}
