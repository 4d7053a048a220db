package requests_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A curl sends plain HTTP requests to one node.
type curl struct {
	t    *testing.T
	dial rest.DialFunc
}

// curlsOf waits until the nodes have finished starting, and returns a curl for each.
func curlsOf(c *peertest.Cluster) (all []curl) {
	c.Pass(15 * time.Second)
	for _, n := range c.Nodes {
		all = append(all, curl{c.T, n.Agent.ServeAPI()})
	}
	return all
}

type httpReply struct {
	t       *testing.T
	request string
	status  int
	text    string // the headers and the body
	took    time.Duration
}

// do sends a request such as "GET /v1/jobs". The body may be nil, and headers have the form "Name: value".
func (c curl) do(request string, body any, headers ...string) httpReply {
	var encoded bytes.Buffer
	if body != nil {
		testkit.Must(c.t, json.NewEncoder(&encoded).Encode(body))
		headers = append(headers, "Content-Type: application/json")
	}
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(c.t.Context(), method, "http://localhost"+path, &encoded)
	testkit.Must(c.t, err)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		req.Header.Set(name, value)
	}

	transport := &http.Transport{DisableKeepAlives: true}
	transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) { return c.dial(ctx) }
	began := time.Now()
	res, err := transport.RoundTrip(req)
	testkit.Must(c.t, err)
	defer res.Body.Close()

	var text strings.Builder
	testkit.Must(c.t, res.Header.Write(&text))
	_, err = io.Copy(&text, res.Body)
	testkit.Must(c.t, err)
	return httpReply{c.t, request, res.StatusCode, text.String(), time.Since(began)}
}

func (r httpReply) want(status int, texts ...string) httpReply {
	r.t.Helper()
	isMissing := func(text string) bool { return !strings.Contains(r.text, text) }
	if r.status != status || slices.ContainsFunc(texts, isMissing) {
		r.t.Errorf("%s: got %d\n%s\nwant %d with %q", r.request, r.status, r.text, status, texts)
	}
	return r
}

func (r httpReply) within(limit time.Duration) {
	r.t.Helper()
	if r.took > limit {
		r.t.Errorf("%s took %v, want at most %v", r.request, r.took, limit)
	}
}

const isOrdered = "Orch-Consistency: ordered"

var secretBody = map[string][]byte{"value": []byte("hunter2")}

// stopGossipOfRecords leaves lookups and auctions as the only ways in which records spread.
func stopGossipOfRecords(c *peertest.Cluster) {
	c.Intercept(replica.PushProtocol, peertest.Reset)
	c.Intercept(replica.SyncProtocol, peertest.Reset)
}

// shopToken creates a deploy token for the project shop, and returns its header.
func shopToken(c *peertest.Cluster) string {
	request := api.TokenRequest{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}, Allow: []string{"process"}}
	token, err := c.Nodes[0].Agent.CreateToken(c.T.Context(), request)
	testkit.Must(c.T, err)
	return "Authorization: Bearer " + token.Value
}

func TestClientReadsItsWritesAtAnyNode(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		nodes := curlsOf(c)
		stopGossipOfRecords(c)

		token := shopToken(c)
		nodes[0].do("PUT /v1/secrets/read", secretBody).want(200, isOrdered)
		for _, node := range nodes {
			node.do("GET /v1/version", nil, token).want(200)
			node.do("GET /v1/secrets/read", nil).want(200, isOrdered)
		}

		for i, path := range []string{"jobs/%s", "jobs/%s/tasks", "jobs/%s/history", "jobs/%s/wait?timeout=0", "tasks?job=%s"} {
			name := fmt.Sprint("web", i)
			nodes[0].do("POST /v1/jobs", peertest.Service(name, 0)).want(202, isOrdered)

			unaware := 0
			for _, node := range nodes {
				request := "GET /v1/" + fmt.Sprintf(path, name)
				if node.do(request, nil, "Orch-Consistency: local").status == http.StatusNotFound {
					unaware++
				}
				node.do(request, nil).want(200, isOrdered)
			}
			if unaware < 2 {
				t.Errorf("%s: %d nodes lack the job in their own view, want at least 2", path, unaware)
			}
		}
	})
}

func TestJobMountsASecretThatWasJustSet(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		nodes := curlsOf(c)
		stopGossipOfRecords(c)
		nodes[0].do("PUT /v1/secrets/password", secretBody).want(200)

		for i, node := range nodes {
			job := peertest.Container(fmt.Sprint("web", i), "nginx", 0)
			job.Secrets = []api.SecretFile{{Secret: "password"}}
			node.do("POST /v1/jobs", job).want(202, isOrdered)
		}
	})
}

func TestEveryNodeShowsWhatWaitHasReported(t *testing.T) {
	for _, tasks := range []int{1, 12, 260} { // their records are sent unasked, on request, and after comparing sums
		t.Run(fmt.Sprint(tasks), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 4, Silent: true}, func(t *testing.T, c *peertest.Cluster) {
				c.Script(fake.Behaviour{Ends: true, RunFor: 10 * time.Second})
				nodes := curlsOf(c)
				job := peertest.Batch("import", tasks)
				job.Resources = api.Resources{CPUs: 1, Memory: 8 << 20}
				job.Constraints = []string{"node.name==n0"}
				nodes[0].do("POST /v1/jobs", job).want(201)

				c.Pass(5 * time.Second)
				stopGossipOfRecords(c)
				nodes[0].do("GET /v1/jobs/import/wait?for=complete", nil).want(200, isOrdered, `"reached":true`)
				for _, node := range nodes[1:] {
					node.do(fmt.Sprint("GET /v1/tasks/import.", tasks-1), nil).want(200, isOrdered, `"exit_code":0`)
				}
			})
		})
	}
}

func TestOneOfConcurrentDeploysGetsTheLock(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		nodes := curlsOf(c)
		c.Net.SetDelay(0, 20*time.Millisecond)

		for project := range 20 {
			var granted atomic.Int32
			var deploys sync.WaitGroup
			for i, node := range nodes {
				deploys.Go(func() {
					take := api.LockRequest{Action: api.LockTake, Deploy: fmt.Sprint("DEPLOY0", i), By: "ci"}
					reply := node.do(fmt.Sprintf("POST /v1/projects/p%d/lock", project), take).want(200, isOrdered)
					if strings.Contains(reply.text, `"granted":true`) {
						granted.Add(1)
					}
				})
			}
			deploys.Wait()
			if got := granted.Load(); got != 1 {
				t.Errorf("project %d: %d deploys got the lock, want 1", project, got)
			}
		}
	})
}

func TestOrderingCostsLittleTime(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5}, func(t *testing.T, c *peertest.Cluster) {
		const roundTrip, slack = 80 * time.Millisecond, 10 * time.Millisecond
		nodes := curlsOf(c)
		c.Submit(c.Nodes[0], peertest.Service("web", 0))
		arbiter := c.Coordinator(c.Nodes[0], "web")
		node := nodes[slices.Index(c.Nodes, c.Rest(arbiter)[0])]

		// A write's second round trip is the wait for disks.
		c.Net.SetDelay(roundTrip/2, roundTrip/2)
		node.do("POST /v1/jobs/web/stop", nil).want(200, isOrdered).within(2*roundTrip + slack)
		node.do("GET /v1/jobs/web", nil).want(200, isOrdered).within(roundTrip + slack)
		node.do("GET /v1/jobs/web/wait?timeout=0", nil).want(200, isOrdered).within(roundTrip + slack)
		node.do("GET /v1/jobs", nil).want(200).within(0)
		c.Net.SetDelay(0, 0)
		c.Pass(time.Second)

		// A stalled arbiter delays only the first request.
		resume := holdStreams(c, arbiter, replica.LookupProtocol)
		node.do("POST /v1/jobs/web/restart", nil).want(200, "unordered; reason=timeout").within(500 * time.Millisecond)
		c.Pass(slack)
		node.do("GET /v1/jobs/web", nil).want(200, "unordered; reason=timeout").within(slack)
		resume()
		c.Pass(time.Second)
		node.do("GET /v1/jobs/web", nil).want(200, isOrdered, `"generation":3`).within(slack)

		// A silent arbiter delays none.
		c.Split([]*peertest.Node{arbiter})
		c.Pass(4 * time.Second)
		node.do("GET /v1/jobs/web", nil).want(200).within(slack)
	})
}

// After a start, a node may have missed a retry, and the only node that knows of it can be slow too.
func TestWriteAfterAStartAwaitsAnotherNode(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		c.Pass(15 * time.Second)
		c.Kill(c.Nodes[1:]...)
		c.Nodes[1].Start()
		c.Within(time.Minute, "n1 is ready", peertest.Is(func() bool { return c.Nodes[1].Agent.Ready(t.Context()) == nil }, true))

		time.AfterFunc(1500*time.Millisecond, holdStreams(c, c.Nodes[0], replica.LookupProtocol))
		node := curl{t, c.Nodes[1].Agent.ServeAPI()}
		reply := node.do("POST /v1/jobs", peertest.Service("web", 0)).want(202)
		if reply.took < 1500*time.Millisecond {
			t.Errorf("the write took %v, want it to wait 1.5s for the other node", reply.took)
		}
	})
}

func TestRegistryHoldsUpNoOtherWrite(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		nodes := curlsOf(c)
		c.Nodes[0].Engine.Registry = &fake.Registry{Takes: 3 * time.Second}
		job := peertest.Container("web", "nginx", 0)

		var slow sync.WaitGroup
		slow.Go(func() { nodes[0].do("POST /v1/jobs", job).want(409, isOrdered) })
		time.Sleep(100 * time.Millisecond)
		nodes[1].do("POST /v1/jobs", job).want(201, isOrdered).within(10 * time.Millisecond)
		slow.Wait()
	})
}

// countedStream counts the replies of an arbiter.
type countedStream struct {
	network.Stream
	writes *atomic.Int32
}

func (s countedStream) Write(b []byte) (int, error) {
	s.writes.Add(1)
	return s.Stream.Write(b)
}

func TestBadTokensCauseBoundedTraffic(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4, Silent: true}, func(t *testing.T, c *peertest.Cluster) {
		nodes := curlsOf(c)
		stopGossipOfRecords(c)
		var replies atomic.Int32
		c.Intercept(replica.LookupProtocol, func(s network.Stream, serve network.StreamHandler) { serve(countedStream{s, &replies}) })

		var flood sync.WaitGroup
		for i := range 500 {
			flood.Go(func() {
				time.Sleep(time.Duration(i) * time.Millisecond)
				badToken := fmt.Sprint("Authorization: Bearer ", api.TokenPrefix, i)
				nodes[i%4].do("GET /v1/jobs", nil, badToken).want(401).within(200 * time.Millisecond)
			})
		}
		time.Sleep(50 * time.Millisecond)
		token := shopToken(c)
		for _, node := range nodes {
			node.do("GET /v1/jobs", nil, token).want(200)
		}
		flood.Wait()

		if got := replies.Swap(0); got > 50 {
			t.Errorf("500 bad tokens caused %d lookups, want at most 50", got)
		}
		nodes[3].do("GET /v1/jobs", nil, token).want(200)
		if got := replies.Load(); got != 0 {
			t.Errorf("a known token caused %d lookups, want 0", got)
		}
	})
}

func TestEveryWriteReportsItsDisks(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3}, func(t *testing.T, c *peertest.Cluster) {
		nodes := curlsOf(c)
		shopToken(c)
		nodes[0].do("PUT /v1/secrets/safe", secretBody).want(200, "Orch-Durable: 3/3")

		c.CutOff(1)
		c.Pass(time.Minute)
		unsafe := []string{"Orch-Durable: 1/3", "Warning: 199", "unordered; reason=minority"}
		nodes[0].do("PUT /v1/secrets/risky", secretBody).want(200, unsafe...).within(0)
		nodes[0].do("PUT /v1/secrets/risky", secretBody).want(200, unsafe...)
		nodes[0].do("DELETE /v1/tokens/ci", nil).want(200, unsafe...)
		nodes[1].do("POST /v1/nodes/n2/cordon", nil).want(200, "Orch-Durable: 2/3")

		client := clientOver(t, nodes[0].dial)
		c.Did(client.RemoveSecret(t.Context(), "risky"))
		if got, want := client.Durability(), (api.Durability{Disks: 1, Wanted: 3}); got != want {
			t.Errorf("the client reports %+v, want %+v", got, want)
		}

		nodes[1].do("DELETE /v1/nodes/n0", nil).want(200, "Orch-Durable: 2/2")
	})
}

func TestTokenRetriesARemoval(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		nodes := curlsOf(c)
		token := shopToken(c)
		stopGossipOfRecords(c)
		job := peertest.Service("shop-web", 0)
		job.Labels = map[string]string{api.LabelProject: "shop"}
		nodes[0].do("POST /v1/jobs", job, token, "Idempotency-Key: create").want(202)
		nodes[0].do("POST /v1/jobs", peertest.Service("other", 0)).want(202)
		nodes[0].do("DELETE /v1/jobs/other", nil, "Idempotency-Key: other").want(202)

		for _, node := range nodes {
			node.do("DELETE /v1/jobs/shop-web", nil, token, "Idempotency-Key: remove").want(202)
			node.do("POST /v1/jobs", job, token, "Idempotency-Key: create").want(202, "Orch-Existed: true")
			node.do("DELETE /v1/jobs/shop-web", nil, token).want(404)
			node.do("DELETE /v1/jobs/other", nil, token, "Idempotency-Key: other").want(404)
		}
		nodes[1].do("POST /v1/jobs", job, token, "Idempotency-Key: new").want(202, "Location: ")
	})
}

func TestWaitForAJobThatHasFailed(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: time.Second, ExitCode: 3})
		job := peertest.Batch("import", 1)
		job.MaxAttempts = 1
		c.Submit(c.Nodes[0], job)
		node := curlsOf(c)[0]

		reply := node.do("GET /v1/jobs/import/wait?for=complete&timeout=20s", nil).want(200, `"reached":false`, isOrdered)
		if reply.took != 0 {
			t.Errorf("took %v, want no delay", reply.took)
		}
	})
}

func atMostOnce(name string) api.Job {
	job := peertest.Batch(name, 1)
	job.Restart.Policy = "no"
	return job
}

func TestAtMostOnceJobNeedsNodesToRecordIt(t *testing.T) {
	for _, tt := range []struct {
		nodes, cutOff int
		after         time.Duration
	}{{3, 1, 0}, {3, 1, time.Minute}, {5, 1, 0}, {5, 2, 0}, {5, 2, time.Minute}} {
		t.Run(fmt.Sprintf("%d of %d after %v", tt.cutOff, tt.nodes, tt.after), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: tt.nodes}, func(t *testing.T, c *peertest.Cluster) {
				c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
				nodes := curlsOf(c)
				minority, majority := nodes[0], nodes[tt.nodes-1]
				began := c.Now()

				c.CutOff(tt.cutOff)
				c.Pass(tt.after)
				var both sync.WaitGroup
				both.Go(func() { majority.do("POST /v1/jobs", atMostOnce("mail"), "Idempotency-Key: a") })
				minority.do("POST /v1/jobs", atMostOnce("mail"), "Idempotency-Key: a").want(503, "too_few_nodes", "Retry-After")
				both.Wait()

				nightly := atMostOnce("nightly")
				nightly.Schedule = "0 0 29 2 *"
				minority.do("POST /v1/jobs", nightly).want(202)

				c.Pass(time.Minute)
				c.Heal()
				c.Pass(2 * time.Minute)
				minority.do("POST /v1/jobs", atMostOnce("mail"), "Idempotency-Key: a").want(200, "Orch-Existed: true")
				c.WantStarts(began, 1, "after three attempts")
			})
		})
	}
}

func TestAtMostOnceJobInAClusterOfTwo(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		node := curlsOf(c)[0]
		node.do("POST /v1/jobs", atMostOnce("mail"), "Idempotency-Key: a").want(201)
		c.Pass(5 * time.Second)

		c.CutOff(1)
		node.do("POST /v1/jobs/mail/restart", nil).want(503, "too_few_nodes")
		node.do("POST /v1/jobs", atMostOnce("mail"), "Idempotency-Key: a").want(202, "Orch-Existed: true")
		node.do("DELETE /v1/jobs/mail", nil).want(202)
	})
}

func TestDuplicateOfAnAtMostOnceJobGetsNoAward(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 6}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		nodes := curlsOf(c)
		began := c.Now()
		job := atMostOnce("mail")
		job.Constraints = []string{"node.name==" + c.Nodes[0].Name}

		// Both sides could record a start, but only one has a node for the task.
		c.CutOff(3)
		c.Pass(time.Minute)
		nodes[0].do("POST /v1/jobs", job, "Idempotency-Key: a").want(201)
		c.Pass(5 * time.Second)
		nodes[3].do("POST /v1/jobs", job, "Idempotency-Key: a").want(201)
		c.Heal()
		c.Pass(3 * time.Minute)
		c.WantStarts(began, 1, "after the repair")
	})
}

func TestDuplicateOfAnAtMostOnceJobIsNotRecorded(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 6}, func(t *testing.T, c *peertest.Cluster) {
		c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		nodes := curlsOf(c)
		began := c.Now()
		c.CutOff(3)
		c.Pass(time.Minute)
		nodes[0].do("POST /v1/jobs", atMostOnce("mail"), "Idempotency-Key: a").want(201)

		// The second awarder could later give the task to itself, but only the nodes that know of the first run are left to record that.
		for _, n := range c.Nodes[3:] {
			nodes[3].do("POST /v1/nodes/"+n.Name+"/cordon", nil).want(200)
		}
		c.Pass(5 * time.Second)
		nodes[3].do("POST /v1/jobs", atMostOnce("mail"), "Idempotency-Key: a").want(201)
		for _, n := range c.Nodes[:3] {
			nodes[0].do("POST /v1/nodes/"+n.Name+"/cordon", nil).want(200)
		}
		c.Kill(c.Nodes[4:]...)
		c.Heal()
		c.Pass(2 * time.Minute)
		nodes[3].do("POST /v1/nodes/"+c.Nodes[3].Name+"/resume", nil).want(200)
		c.Pass(time.Minute)
		c.WantStarts(began, 1, "after the repair")
	})
}

func TestScheduledRunDoesNotHideAWrite(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 5, OwnOracle: true}, func(t *testing.T, c *peertest.Cluster) {
		const jobs = 8
		nodes := curlsOf(c)
		c.Pass(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute + time.Second)))
		for i := range jobs {
			job := peertest.Batch(fmt.Sprint("report-", i), 1)
			job.Schedule = "* * * * *"
			nodes[0].do("POST /v1/jobs", job).want(201)
		}

		c.Pass(time.Until(time.Now().Truncate(time.Minute).Add(58 * time.Second)))
		began := c.Now()
		stopGossipOfRecords(c)
		for i := range jobs {
			nodes[0].do(fmt.Sprint("DELETE /v1/jobs/report-", i), nil).want(202, isOrdered)
		}

		c.Pass(5 * time.Second)
		for i := range jobs {
			nodes[1].do(fmt.Sprint("GET /v1/jobs/report-", i), nil).want(404, isOrdered)
		}
		c.WantStarts(began, 0, "after the removal")
	})
}

func TestRetryAcrossAPartitionRaisesAnAlert(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		nodes := curlsOf(c)
		c.Script(fake.Behaviour{Ends: true, RunFor: time.Second})
		submit := func(node curl, name, key string) httpReply {
			job := peertest.Batch(name, 1)
			if name == "recreated" { // so that a restart creates it again
				job = atMostOnce(name)
			}
			defer c.Pass(5 * time.Second)
			return node.do("POST /v1/jobs", job, "Idempotency-Key: "+key)
		}

		c.CutOff(1)
		c.Pass(time.Minute)
		submit(nodes[0], "ran-once", "a").want(202)
		submit(nodes[1], "ran-once", "a").want(201)
		submit(nodes[1], "ran-twice", "b").want(201)
		submit(nodes[0], "ran-twice", "b").want(202, "unordered; reason=minority")
		submit(nodes[1], "came-back", "c").want(201)
		nodes[1].do("DELETE /v1/jobs/came-back", nil).want(200)
		submit(nodes[0], "came-back", "c").want(202)

		// Requests without a key are no retries, although their jobs inherit the last key.
		submit(nodes[1], "recreated", "d").want(201)
		nodes[1].do("DELETE /v1/jobs/recreated", nil).want(200)
		submit(nodes[1], "recreated", "").want(201)
		nodes[1].do("POST /v1/jobs/recreated/restart", nil).want(200)

		c.Heal()
		c.Pass(2 * time.Minute)
		check := func(want ...string) {
			t.Helper()
			alerts, err := c.Nodes[2].Agent.Alerts(t.Context())
			testkit.Must(t, err)
			var got []string
			for _, alert := range alerts {
				if alert.Kind == api.AlertCreatedTwice {
					got = append(got, alert.Job)
				}
			}
			slices.Sort(got)
			if !slices.Equal(got, want) {
				t.Errorf("got alerts for %q, want %q", got, want)
			}
		}
		check("came-back", "ran-twice")

		nodes[2].do("DELETE /v1/jobs/came-back", nil).want(200)
		c.Pass(time.Minute)
		check("ran-twice")
	})
}
