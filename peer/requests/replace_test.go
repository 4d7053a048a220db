package requests_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestPutKeepsOnlyOmittedCopies(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		const minute = api.Duration(time.Minute)
		node := curlsOf(c)[0]
		put := func(fields string, headers ...string) httpReply {
			const db = `"image":"db:1","replicas":0,"volumes":[{"type":"volume","source":"data","target":"/data"}]`
			return node.do("PUT /v1/jobs/db", json.RawMessage("{"+db+fields+"}"), headers...)
		}
		want := func(copies int, every api.Duration) {
			t.Helper()
			job, err := c.Nodes[0].Agent.Job(t.Context(), "db")
			testkit.Must(t, err)
			if job.Copies != copies || job.CopyEvery != every || job.User != "" {
				t.Errorf("got %d copies every %s and the user %q, want %d every %s and no user", job.Copies, job.CopyEvery, job.User, copies, every)
			}
		}

		for _, header := range []string{"Accept: */*", "Orch-Format: 1", "Orch-Format: 6"} {
			put(`,"copies":2,"copy_every":"5m","user":"www"`)
			put("", header).want(200)
			want(2, 5*minute)
		}

		put(`,"copies":null,"copy_every":"2m"`).want(200)
		want(2, 2*minute)
		put(`,"failover_after":"5s"`).want(422, "for a job with copies")
		put(`,"copies":0`).want(200)
		want(0, 0)
	})
}

func TestEmptySecretIsRefused(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		node := curlsOf(c)[0]
		for _, body := range []string{`{"value":""}`, `{"value":null}`, `{}`} {
			node.do("PUT /v1/secrets/pw", json.RawMessage(body)).want(422, "empty")
			node.do("POST /v1/secrets/pw", json.RawMessage(body)).want(422, "empty")
		}

		// A deploy may upload an empty file.
		node.do("POST /v1/secrets/shop_conf/values", json.RawMessage(`{"project":"shop"}`)).want(422, "missing")
		node.do("POST /v1/secrets/shop_conf/values", json.RawMessage(`{"project":"shop","value":""}`)).want(200)
	})
}
