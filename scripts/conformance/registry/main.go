// The registry client of franz-go against a registry. It has no codecs, so the schemas that it fetches go to others.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

type order struct {
	ID   int    `avro:"id" json:"id"`
	Note string `avro:"note" json:"note"`
}

var ctx = context.Background()

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func expect(found, wanted any) {
	if fmt.Sprint(found) != fmt.Sprint(wanted) {
		panic(fmt.Sprintf("wanted %v, got %v", wanted, found))
	}
}

func message(schema sr.Schema) *dynamicpb.Message {
	files := protocompile.SourceAccessorFromMap(map[string]string{"order.proto": schema.Schema})
	compiler := protocompile.Compiler{Resolver: &protocompile.SourceResolver{Accessor: files}}
	return dynamicpb.NewMessage(must(compiler.Compile(ctx, "order.proto"))[0].Messages().Get(0))
}

func encode(schema sr.Schema, value order) []byte {
	switch schema.Type {
	case sr.TypeAvro:
		return must(avro.Marshal(avro.MustParse(schema.Schema), value))
	case sr.TypeProtobuf:
		filled := message(schema)
		check(protojson.Unmarshal(must(json.Marshal(value)), filled))
		return must(proto.Marshal(filled))
	}
	return must(json.Marshal(value))
}

func decode(reader, writer sr.Schema, payload []byte) (value order) {
	switch reader.Type {
	case sr.TypeAvro:
		resolved := must(avro.NewSchemaCompatibility().Resolve(avro.MustParse(reader.Schema), avro.MustParse(writer.Schema)))
		check(avro.Unmarshal(resolved, payload, &value))
		return value
	case sr.TypeProtobuf:
		filled := message(reader)
		check(proto.Unmarshal(payload, filled))
		payload = must(protojson.Marshal(filled))
	}
	check(json.Unmarshal(payload, &value))
	return value
}

func evolves(client *sr.Client, subject string, schema func(string) sr.Schema) {
	old := must(client.CreateSchema(ctx, subject, schema("old")))
	evolved := must(client.CreateSchema(ctx, subject, schema("new")))
	expect([]int{old.Version, evolved.Version}, []int{1, 2})
	expect(must(client.LookupSchema(ctx, subject, schema("old"))).ID, old.ID)

	writer := must(client.SchemaByID(ctx, evolved.ID))
	reader := must(client.SchemaByVersion(ctx, subject, 1)).Schema
	payload := encode(writer, order{2, "gift"})
	expect(decode(writer, writer, payload), order{2, "gift"})
	expect(decode(reader, writer, payload).ID, 2)
}

func refused(client *sr.Client, subject string, schema func(string) sr.Schema) {
	_, err := client.CreateSchema(ctx, subject, schema("broken"))
	var refusal *sr.ResponseError
	expect(errors.As(err, &refusal), true)
	expect(refusal.StatusCode, 409)
	expect(must(client.CheckCompatibility(ctx, subject, -1, schema("broken"))).Is, false)

	check(client.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatNone}, subject)[0].Err)
	expect(must(client.CreateSchema(ctx, subject, schema("broken"))).Version, 3)
	expect(must(client.DeleteSubject(ctx, subject, sr.SoftDelete)), []int{1, 2, 3})
}

func passes(name string, run func()) (ok bool) {
	defer func() {
		result := "ok"
		if !ok {
			result = fmt.Sprint("FAIL: ", recover())
		}
		fmt.Printf("%-56s %s\n", name, result)
	}()
	run()
	return true
}

func main() {
	client := must(sr.NewClient(sr.URLs(os.Getenv("SCHEMA_REGISTRY_URL"))))
	if len(os.Args) > 2 {
		serialize(client, os.Args[1], os.Args[2], os.Args[3])
		return
	}

	var schemas map[string]map[string]string
	check(json.Unmarshal(must(os.ReadFile(os.Args[1])), &schemas))

	allPass := true
	for _, kind := range []sr.SchemaType{sr.TypeAvro, sr.TypeJSON, sr.TypeProtobuf} {
		subject := fmt.Sprintf("go-%v-value", kind)
		schema := func(version string) sr.Schema { return sr.Schema{Type: kind, Schema: schemas[kind.String()][version]} }
		allPass = passes(fmt.Sprintf("go %v: registers, evolves, reads with the older", kind), func() { evolves(client, subject, schema) }) && allPass
		allPass = passes(fmt.Sprintf("go %v: is refused", kind), func() { refused(client, subject, schema) }) && allPass
	}
	if !allPass {
		os.Exit(1)
	}
}
