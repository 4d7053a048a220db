package rest_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

func TestNetworksAreStoredInTheLabel(t *testing.T) {
	const inShop, onOld = `"labels":{"orch.project":"shop"}`, `"labels":{"orch.networks":"old","orch.internal-networks":"old"}`
	for fields, want := range map[string]string{
		`"networks":["shop_default"]`:                  `{"orch.networks":"shop_default"}`,
		`"networks":["b","a","b"],"labels":null`:       `{"orch.networks":"a,b"}`,
		`"networks":["proxy","default"],` + inShop:     `{"orch.networks":"proxy,shop_default","orch.project":"shop"}`,
		inShop + `,"networks":["default"]`:             `{"orch.project":"shop"}`,
		`"networks":["new"],` + onOld:                  `{"orch.networks":"new"}`,
		`"networks":["old"],` + onOld:                  `{"orch.internal-networks":"old","orch.networks":"old"}`,
		`"networks":null,` + onOld:                     `{"orch.internal-networks":"old","orch.networks":"old"}`,
		`"networks":[],"network_mode":"none",` + onOld: `{}`,
	} {
		node, rec := post(`{"name":"web","image":"x",` + fields + `}`)
		equal(t, fields+": status", rec.Code, 201)
		equal(t, fields+": labels", text(node.stored["web"].Labels), want)
		equal(t, fields+": format", node.stored["web"].Format(), api.FormatSix)
	}
}

func TestWrongNetworksAreRefused(t *testing.T) {
	for _, tt := range []struct {
		fields string
		status int
		want   string
	}{
		{"networks: [a, 'b,c']", 422, `"#/networks/1","detail":"line 2: invalid network name \"b,c\"`},
		{"networks: ['']", 422, "invalid network name"},
		{"networks: [" + strings.Repeat("n", 256) + "]", 422, "up to 255"},
		{"networks: [host]", 422, "host_namespaces"},
		{"networks: [none]", 422, "network_mode"},
		{"networks: [a]\nnetwork_mode: job:vpn", 422, "cannot be combined with network_mode"},
		{"networks: back", 400, "must be a list, not a string"},
		{"networks: {back: {}}", 400, "must be a list, not an object"},
		{"networks: [{name: back}]", 400, "must be a string, not an object"},
		{"network: back", 400, "did you mean networks?"},
	} {
		node, rec := sendAs("PUT", "/v1/jobs/web", "application/yaml", "image: x\n"+tt.fields+"\n")
		if got := rec.Body.String(); rec.Code != tt.status || !strings.Contains(got, tt.want) || len(node.stored) > 0 {
			t.Errorf("%s: got %d %s, want %d with %s", tt.fields, rec.Code, got, tt.status, tt.want)
		}
	}
}
