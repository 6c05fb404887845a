package schemas

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
)

// newRegistryClient returns a client that uses no proxy, and waits for as long as a node retries.
func newRegistryClient(urls ...string) (*sr.Client, error) {
	return sr.NewClient(sr.URLs(urls...), sr.HTTPClient(&http.Client{Transport: &http.Transport{}, Timeout: clientproc.AnswerTimeout}))
}

// shopFormat is a format of the files in test/clients/schemas/shop, where an order has a customer, who has an address.
type shopFormat struct {
	name, suffix string // name is also that of the topic with its orders
	kind         sr.SchemaType
	// address and customer are the names of the references.
	address, customer string
}

func shopFormats() []shopFormat {
	return []shopFormat{
		{"avro", ".avsc", sr.TypeAvro, "shop.Address", "shop.Customer"},
		{"protobuf", ".proto", sr.TypeProtobuf, "shop/address.proto", "shop/customer.proto"},
		{"json", ".json", sr.TypeJSON, "address.json", "customer.json"},
	}
}

func (r *registryCluster) registersShop(c *harness.Check) {
	for _, f := range shopFormats() {
		register := func(subject, file string, references ...sr.SchemaReference) {
			text := c.ReadFile(filepath.Join(c.Tools.Sources, "schemas", "shop", file+f.suffix))
			c.Eventually(func() error { // the registry's topic is made when all nodes have registered
				_, err := r.registry.CreateSchema(c.Ctx, subject, sr.Schema{Schema: text, Type: f.kind, References: references})
				return err
			})
		}
		address := sr.SchemaReference{Name: f.address, Subject: "shop/address" + f.suffix, Version: 1}
		customer := sr.SchemaReference{Name: f.customer, Subject: "shop/customer" + f.suffix, Version: 1}
		register(address.Subject, "address")
		register(customer.Subject, "customer", address)
		if f.kind == sr.TypeAvro { // JavaScript's client parses a reference before those that it refers to
			register(f.name+"-value", "order", address, customer)
		} else {
			register(f.name+"-value", "order", customer)
		}
	}
}

func (r *registryCluster) readsShop(c *harness.Check) {
	all, err := r.registry.AllSchemas(c.Ctx)
	c.NoError(err)
	c.Equal("schemas", len(all), 3*len(shopFormats()))
	for _, f := range shopFormats() {
		users, err := r.registry.SchemaReferences(c.Ctx, "shop/customer"+f.suffix, 1)
		c.NoError(err)
		c.Equal("schemas that refer to the customer", len(users), 1)
		order := users[0]
		c.Equal("the order", fmt.Sprint(order.Subject, " ", order.Type), fmt.Sprint(f.name, "-value ", f.kind))
		found, err := r.registry.LookupSchema(c.Ctx, order.Subject, order.Schema)
		c.NoError(err)
		c.Equal("the id of its text", found.ID, order.ID)
		text, err := r.registry.SchemaTextByID(c.Ctx, order.ID)
		c.NoError(err)
		c.Equal("the text of its id", text, order.Schema.Schema)
		found, err = r.registry.SchemaByGUID(c.Ctx, order.GUID)
		c.NoError(err)
		c.Equal("the text of its GUID", found.Schema.Schema, text)
		ids, err := r.registry.SchemaIDsByGUID(c.Ctx, order.GUID)
		c.NoError(err)
		c.Equal("the ids of its GUID", fmt.Sprint(ids), fmt.Sprint([]sr.ContextID{{Context: ".", ID: order.ID}}))
	}
}

func (r *registryCluster) administers(c *harness.Check) {
	const subject = "moved"
	ctx, registry := sr.InContext(c.Ctx, ".go"), r.registry
	refused := func(code int, err error) {
		refusal, _ := errors.AsType[*sr.ResponseError](err)
		c.NoError(harness.ErrorUnless(refusal != nil && refusal.ErrorCode == code, "got %v, want the error %d", err, code))
	}
	c.NoError(registry.SetMode(ctx, sr.ModeImport)[0].Err)
	c.Equal("the default context's mode", registry.Mode(c.Ctx)[0].Mode, sr.ModeReadWrite)
	imported, err := registry.CreateSchemaWithIDAndVersion(ctx, subject, sr.Schema{Schema: `{ "type": "int" }`}, 500, 3)
	c.NoError(err)
	c.Equal("imported", fmt.Sprint(imported.ID, imported.Version, imported.Schema.Schema), `500 3{ "type": "int" }`)
	c.NoError(registry.ResetMode(ctx)[0].Err)

	wider := sr.Schema{Schema: `"long"`}
	c.NoError(registry.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, subject)[0].Err)
	verdict, err := registry.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, -1, wider)
	c.NoError(err)
	c.Equal("incompatible, with reasons", !verdict.Is && len(verdict.Messages) > 0, true)
	_, err = registry.CreateSchema(ctx, subject, wider)
	refused(http.StatusConflict, err)
	c.Equal("the level that was reset", registry.ResetCompatibility(ctx, subject)[0].Level, sr.CompatFull)
	next, err := registry.CreateSchema(ctx, subject, wider)
	c.NoError(err)
	c.Equal("the next id and version", fmt.Sprint(next.ID, next.Version), "501 4")

	refused(42211, registry.DeleteContext(c.Ctx, ".go"))
	for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
		_, err = registry.DeleteSubject(ctx, subject, how)
		c.NoError(err)
	}
	c.NoError(registry.DeleteContext(c.Ctx, ".go"))
}
