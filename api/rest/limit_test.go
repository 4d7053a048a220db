package rest

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

const (
	testLimit    = 30 * time.Second
	slowResponse = time.Hour
)

// dialSlowNode returns a client with the given limit. Its node ends each response after slowResponse, with a JSON null.
func dialSlowNode(t *testing.T, limit time.Duration, sendsHeader bool) *Client {
	t.Helper()
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the server notices a closed connection only after the body
		setView(w.Header(), api.View{Name: "n1"})
		if sendsHeader {
			_ = http.NewResponseController(w).Flush() // a failure shows in the client
		}

		select {
		case <-r.Context().Done():
		case <-time.After(slowResponse):
			_, _ = io.WriteString(w, "null\n")
		}
	}))

	transport := server.Client().Transport.(*http.Transport)
	dial := func(ctx context.Context) (net.Conn, error) { return transport.DialContext(ctx, "tcp", "n1:80") }
	c, err := NewClientWithDialers([]string{"n1"}, "", map[string]DialFunc{"n1": dial})
	if err != nil {
		t.Fatalf("NewClientWithDialers: %v", err)
	}
	t.Cleanup(c.Close)

	c.LimitRequests(limit)
	return c
}

func TestLimitRequests(t *testing.T) {
	type call func(context.Context, *Client) error
	errorOf := func(_ any, err error) error { return err }
	job := api.Job{Name: "web"}

	read := func(ctx context.Context, c *Client) error { return errorOf(c.Jobs(ctx)) }
	raw := func(ctx context.Context, c *Client) error { return errorOf(c.Raw(ctx, pathJobs)) }
	write := func(ctx context.Context, c *Client) error { return errorOf(c.Put(ctx, job, api.WriteOptions{})) }
	dryRun := func(ctx context.Context, c *Client) error { return errorOf(c.Plan(ctx, job, true, api.WriteOptions{})) }
	create := func(ctx context.Context, c *Client) error { return errorOf(c.CreateVolume(ctx, api.VolumeCreation{})) }
	loadImage := func(ctx context.Context, c *Client) error {
		return c.LoadImage(ctx, api.ImageLoad{}, strings.NewReader("tar"))
	}
	importVolume := func(ctx context.Context, c *Client) error {
		return errorOf(c.ImportVolume(ctx, api.VolumeImport{Name: "data"}, strings.NewReader("tar")))
	}
	stream := func(ctx context.Context, c *Client) error {
		return c.VerifyVolume(ctx, "data", "", func(api.Verification) error { return nil })
	}

	timeout := context.DeadlineExceeded
	for name, tt := range map[string]struct {
		call        call
		noLimit     bool
		deadline    time.Duration // of the caller; 0 is none
		sendsHeader bool          // only the body of the response is late
		wantTook    time.Duration
		wantErr     error
	}{
		"read":                    {call: read, wantTook: testLimit, wantErr: timeout},
		"late body":               {call: read, sendsHeader: true, wantTook: testLimit, wantErr: timeout},
		"raw read":                {call: raw, wantTook: testLimit, wantErr: timeout},
		"write":                   {call: write, wantTook: testLimit, wantErr: ErrOutcomeUnknown},
		"dry run":                 {call: dryRun, wantTook: testLimit, wantErr: timeout},
		"no limit":                {call: read, noLimit: true, wantTook: slowResponse},
		"earlier deadline":        {call: read, deadline: time.Second, wantTook: time.Second, wantErr: timeout},
		"later deadline":          {call: read, deadline: time.Minute, wantTook: time.Minute, wantErr: timeout},
		"waiting route":           {call: create, wantTook: slowResponse},
		"waiting with a deadline": {call: create, deadline: time.Minute, wantTook: time.Minute, wantErr: timeout},
		"image upload":            {call: loadImage, wantTook: slowResponse},
		"volume upload":           {call: importVolume, wantTook: slowResponse},
		"stream":                  {call: stream, wantTook: slowResponse},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.InVirtualTime(t, func(t *testing.T) {
				limit := testLimit
				if tt.noLimit {
					limit = 0
				}
				c := dialSlowNode(t, limit, tt.sendsHeader)

				ctx := t.Context()
				if tt.deadline > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, tt.deadline)
					defer cancel()
				}

				began := time.Now()
				err := tt.call(ctx, c)
				if took := time.Since(began); took != tt.wantTook || !errors.Is(err, tt.wantErr) {
					t.Errorf("got %v after %s, want %v after %s", err, took, tt.wantErr, tt.wantTook)
				}
			})
		})
	}
}

// Each route is in one of these lists, so that the author of a new route has to decide how long a client waits for it.
var (
	// waitingRoutes have no limit.
	waitingRoutes = []string{
		"countImageLayers", // the engine inspects all its images
		"createSecret",     // a node that is catching up and has a slow disk exceeds the limit
		"createToken",      // likewise, and only the response has the token
		"createVolume",     // may copy or restore a volume of any size
		"getLossOfNode",    // searches nodes and registries for images
		"importVolume",     // an upload of any size
		"loadImage",        // an upload of any size
		"rotateSecret",     // makes several rounds over all nodes, and must not be abandoned halfway
		"setSecret",        // like createSecret
		"waitJob",          // the caller chooses the time
	}

	// untypedRoutes have no JSON response. They are streams, which have no limit, or text that [Client.Raw] reads within the limit.
	untypedRoutes = []string{
		"attachTask", "execInTask", "exportVolume", "forwardPort", "getEvents", "getHealth", "getIndex", "getJobLogs", "getLogs",
		"getMetrics", "getMetricsOfCluster", "getMetricsOfNode", "getOpenAPI", "getReady", "getRequestLog", "getTaskLogs", "pushImage",
		"rebalance", "rollBackJob", "rollBackProject", "verifyVolume",
	}

	// limitedRoutes have the limit. A caller that needs more time sets a deadline, as for joinCluster, moveTask and setIsolation.
	limitedRoutes = []string{
		"addAddress", "addReceiver", "beginRelease", "cordonNode", "createJob", "createSession", "createSessionCode", "dismissAlerts",
		"drainNode", "endRelease", "explainJob", "explainTask", "forgetNode", "getCluster", "getDigestOfNode", "getDomainSettings",
		"getIsolation", "getJob", "getJobHistory", "getNode", "getRequestLogSettings", "getSecret", "getService", "getStats", "getTask",
		"getTaskAuction", "getVersion", "getVolume", "joinCluster", "labelNode", "leaveCluster", "listAddresses", "listAlerts",
		"listAsideOfNode", "listCompleteVolumes", "listComposeOfNode", "listContainersOfNode", "listDeletedVolumes", "listDomains",
		"listImages", "listJobs", "listMetricsTargets", "listMissingImages", "listNetworks", "listNodes", "listNodesSeenByNode",
		"listOutdatedImages", "listReceivers", "listReleases", "listRiskyLosses", "listSecrets", "listServices", "listTasks",
		"listTasksOfJob", "listTokens", "listUsage", "listVolumes", "lockProject", "moveTask", "planJob", "planRebalance",
		"planVolumeDeletion", "preparePath", "purgeVolume", "putJob", "removeAddress", "removeJob", "removeReceiver", "removeSecret",
		"removeToken", "removeVolume", "renewDomain", "restartJob", "restartTask", "restoreJob", "resumeNode", "scaleJob", "sendValue",
		"setDomainSettings", "setIsolation", "setRequestLogSettings", "stopJob", "testReceiver", "turnReceiverOff", "turnReceiverOn",
	}
)

func TestWhichRoutesWait(t *testing.T) {
	c := &Client{limit: testLimit}
	got := map[string][]string{}
	for _, declared := range routeTable {
		rt := declared.untyped()
		ctx, cancel := c.limited(t.Context(), rt)
		_, isLimited := ctx.Deadline()
		cancel()

		list := "waitingRoutes"
		if _, isUntyped := declared.(route); isUntyped {
			list = "untypedRoutes"
		} else if isLimited {
			list = "limitedRoutes"
		}
		got[list] = append(got[list], rt.id)
	}

	for list, want := range map[string][]string{
		"waitingRoutes": waitingRoutes, "untypedRoutes": untypedRoutes, "limitedRoutes": limitedRoutes,
	} {
		for _, id := range got[list] {
			if !slices.Contains(want, id) {
				t.Errorf("%s: got route %s, want it listed; if its handler can exceed the limit, set waits in the route", list, id)
			}
		}
		for _, id := range want {
			if !slices.Contains(got[list], id) {
				t.Errorf("%s: got no route %s, want one", list, id)
			}
		}
	}
}
