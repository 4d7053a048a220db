package rpc_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/addresses"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/autoscale"
	"github.com/exitae337/orchestergo/peer/core/effect"
	"github.com/exitae337/orchestergo/peer/core/notifications"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime"
)

// A sample is a request of one operation and its last response, with every field set.
type sample struct {
	op, protocol      string
	request, response any
	readResponse      func([]byte) (any, error)
	handle            func(*rpc.Endpoint)
}

func of[Req, Resp any](op rpc.Op[Req, Resp], req Req, resp Resp) sample {
	return sample{
		op: op.String(), protocol: op.Protocol(), request: op.Request(req),
		response: op.Response(resp, nil, true), readResponse: op.ReadResponse,
		handle: func(e *rpc.Endpoint) { op.Handle(e, func(context.Context, Req) (Resp, error) { return resp, nil }) },
	}
}

// samples has a sample of each operation, in the order of testdata/wire.txt.
func samples() []sample {
	var (
		none    rpc.Empty
		at      = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
		names   = []string{"db"}
		named   = rpc.VolumesRequest{Volumes: names}
		volumes = rpc.VolumesResponse{Volumes: []api.VolumeCopy{{Name: "db"}}}
		stamp   = gossip.Stamp{Major: 7, Minor: 2, Writer: "n.b"}
		zone    = "a"
		minute  = api.Duration(time.Minute)
		member  = rpc.MemberResponse{Labels: map[string]string{"zone": "a"}}
		job     = rpc.JobRequest{Job: "web", Incarnation: 7}
		secret  = rpc.SecretRequest{Token: "s"}
		line    = rpc.LogsResponse{Line: &api.LogLine{Line: "up"}}
		closed  = alerts.Encoded{Kind: api.AlertPortClosed, Subject: "web/80", Detail: "taken"}
		report  = alerts.Report{Boot: "b1", Seq: 2, Conditions: []alerts.AgedCondition{{Encoded: closed, Age: 60}}}
	)
	return []sample{
		of(rpc.Time, none, rpc.TimeResponse{Time: 1763842000000}),
		of(rpc.Goodbye, rpc.GoodbyeRequest{For: time.Minute, Boot: "b1"}, none),
		of(rpc.Release, rpc.ReleaseRequest{Job: "web", Incarnation: 7, Slot: 1, Epoch: 2, Owner: "n", Stamp: stamp}, none),
		of(rpc.RestartTask, rpc.AttemptRequest{Job: "web", Incarnation: 7, Slot: 1, Epoch: 2},
			rpc.TaskResponse{Task: &api.Task{ID: "web.1"}}),
		of(rpc.Coordinates, job, rpc.CoordinatesResponse{Coordinates: true}),
		of(rpc.Announce, rpc.AnnounceRequest{Event: &api.Event{Message: "<full>"}}, none),
		of(rpc.Report, report, report),
		of(rpc.CompareEngine, rpc.EngineRequest{Engine: "e1", Volumes: names}, volumes),
		of(rpc.RequestLeases, rpc.LeasesRequest{Requests: []effect.LeaseRequest{{Volume: "db", Stamp: stamp, Failover: true}}},
			rpc.LeasesResponse{Granted: names}),
		of(rpc.CopyOrigin, rpc.DeletionRequest{Name: "db"}, rpc.CopyOriginResponse{Tenure: "e/1/0", TakenAt: at, SnapshotTime: at}),
		of(rpc.CopyState, named, rpc.CopyStateResponse{SnapshotTime: at.UnixMilli(), Room: true, Damaged: true, Promoting: true}),
		of(rpc.ListCopies, named, volumes),
		of(rpc.ListSnapshots, named, volumes),
		of(rpc.ReplicateNow, named, rpc.ReplicateNowResponse{Busy: true, Fault: "full"}),
		of(rpc.Promote, rpc.PromoteRequest{Planned: true, Volumes: names, Damaged: true}, volumes),
		of(rpc.Verify, rpc.VerifyRequest{Repair: true, Volumes: names}, rpc.VerifyResponse{Verification: &api.Verification{Volume: "db"}}),
		of(rpc.CheckVolumes, rpc.CheckVolumesRequest{Send: true, Volumes: names},
			rpc.CheckVolumesResponse{Volumes: volumes.Volumes, Mounts: []string{"db/sub"}}),
		of(rpc.CreateVolume, rpc.CreateVolumeRequest{Volume: &api.Volume{Source: "db"}, Project: "shop"}, none),
		of(rpc.RestoreVolume, rpc.RestoreVolumeRequest{From: names, Volume: &api.Volume{Source: "old"}, At: at}, none),
		of(rpc.CheckDiverged, none, volumes),
		of(rpc.TaskVolumes, none, volumes),
		of(rpc.SearchVolumes, rpc.SearchRequest{Volumes: names, Dry: true}, rpc.SearchResponse{Fault: "slow", Finds: []policy.Find{{
			Incarnation: 7, Foreign: true, Restricted: true, Anonymous: true, Empty: true, Network: true, Writer: "c1", Fault: "f",
		}}}),
		of(rpc.ShareFinds, rpc.FindsRequest{Volume: "db", Finds: map[api.NodeID][]policy.Find{"n": {{Foreign: true}}}}, none),
		of(rpc.FindVolumes, named, volumes),
		of(rpc.RemoveTaskVolume, rpc.RemoveVolumeRequest{Name: "db"}, none),
		of(rpc.PlanDeletion, rpc.DeletionRequest{Name: "db"}, api.VolumeDeletion{Outcome: api.DeletionFinal, Reason: "full"}),
		of(rpc.ListDeleted, none, rpc.DeletedResponse{Volumes: []api.DeletedVolume{{Name: "db@3f9a2c1b"}}}),
		of(rpc.RestoreDeleted, rpc.RestoreDeletedRequest{Name: "db@3f9a2c1b", As: "db"}, none),
		of(rpc.PurgeDeleted, rpc.DeletionRequest{Name: "db@3f9a2c1b"}, none),
		of(rpc.SaveSnapshots, rpc.DeletionRequest{Name: "db"}, rpc.SaveSnapshotsResponse{Saved: true}),
		of(rpc.Drain, rpc.DrainRequest{Drain: true, Draining: api.Draining{Timeout: &minute}, By: "ci"}, member),
		of(rpc.Cordon, rpc.CordonRequest{By: "ci"}, member),
		of(rpc.Label, rpc.LabelRequest{Change: api.LabelChange{"zone": &zone, "disk": nil}, By: "ci"}, member),
		of(rpc.StoreSecret, secret, none),
		of(rpc.ForgetSecret, secret, none),
		of(rpc.UseSecret, secret, none),
		of(rpc.RestoreJob, rpc.RestoreJobRequest{Restoring: &api.Restoring{Job: "web"}, Options: api.WriteOptions{Key: "k"}, By: "ci"},
			rpc.WrittenResponse{Written: &api.Written{Disks: 3}}),
		of(rpc.ListQuarantined, none, rpc.QuarantinedResponse{Jobs: []api.Aside{{Job: "web"}}}),
		of(rpc.Digest, none, rpc.DigestResponse{Digest: &api.Digest{Records: 3}}),
		of(rpc.Nodes, none, rpc.NodesResponse{Nodes: []api.Node{{Name: "a"}}}),
		of(rpc.Containers, rpc.ContainersRequest{}, rpc.ContainersResponse{Containers: []api.Container{{ID: "c1"}}}),
		of(rpc.Compose, none, rpc.ComposeResponse{Containers: []api.ComposeContainer{{}}}),
		of(rpc.Images, none,
			rpc.ImagesResponse{Images: []runtime.ListedImage{{ID: "i", Tags: names, Digests: names, Size: 1, Jobs: names}}}),
		of(rpc.Usage, none, rpc.UsageResponse{Usage: &api.Usage{Name: "a"}}),
		of(rpc.Stats, rpc.StatsRequest{Jobs: names}, rpc.StatsResponse{Tasks: []api.TaskStats{{Task: "db.0"}}, Fault: "slow"}),
		of(rpc.Metrics, none, rpc.MetricsResponse{Text: []byte("up 1")}),
		of(rpc.ClosedPorts, rpc.PortsRequest{Ports: []string{":80"}}, rpc.PortsResponse{Closed: []api.ClosedPort{{Port: 80}}}),
		of(rpc.Isolation, rpc.IsolationRequest{Probe: true},
			rpc.IsolationResponse{Denials: []api.Denial{{From: "a", To: "b", Count: 2}}, Isolated: true, Fault: "no root"}),
		of(rpc.Pending, job, rpc.PendingResponse{Slots: map[int]status.Pending{1: {Why: "no room"}}}),
		of(rpc.AuctionRecord, rpc.AuctionRequest{Slot: 1, ID: "a1"}, rpc.AuctionResponse{Record: &api.Sheet{ID: "a1"}}),
		of(rpc.Auctions, rpc.SlotRequest{Job: "web", Incarnation: 7, Slot: 1},
			rpc.AuctionsResponse{Auctions: []rpc.AuctionRef{{ID: "a1", At: at, Node: "n"}}}),
		of(rpc.AddressRoles, none, rpc.AddressRolesResponse{Cannot: "lab", Roles: map[netip.Addr]addresses.Role{
			netip.MustParseAddr("192.0.2.50"): {
				State: api.AddressHolds, Why: "w", Pending: true, Interface: "eth0", MAC: "a", HeldFor: 1, Announcer: "b", Rival: "c", RivalFor: 2,
			},
		}}),
		of(rpc.PreparePath, rpc.PathRequest{Path: "/srv", Create: true}, api.NodePath{Found: api.PathEmpty}),
		of(rpc.Notifies, none, rpc.NotifiesResponse{Readiness: notifications.Warm}),
		of(rpc.CallReceiver, rpc.CallReceiverRequest{Receiver: "ntfy", Incarnation: 7, Others: 3,
			Items: []notifications.Item{{Alert: api.Alert{ID: "a", Since: at}, Resolved: true, Occurrences: 2, AnnouncedBefore: true,
				Reminder: true, PartlyResolved: true, Lasted: 4, SeenBy: "n1"}}},
			rpc.CallReceiverResponse{Failure: "no", TooMany: true, Rejected: true, Pause: 5, Unanswered: true}),
		of(rpc.Rebalance, rpc.RebalanceRequest{Job: "web", Incarnation: 7, Slot: 1, Epoch: 2, To: "n", Why: "better"},
			rpc.RebalanceResponse{Refusal: "no room"}),
		of(rpc.Logs, rpc.LogsRequest{Job: "web", Incarnation: 7, Slot: 1, Epoch: 2, Options: api.LogOptions{Tail: -1, Follow: true}}, line),
		of(rpc.RequestLog, rpc.RequestLogRequest{Names: map[string]string{"web": "shop"}}, line),
		of(rpc.FindUpload, rpc.Upload{Image: "orch-files:1", Projects: "shop"}, rpc.UploadResponse{Found: true}),
		of(rpc.FetchStandby, rpc.StandbyRequest{Job: "web", Hash: "h", Size: 9}, rpc.StandbyResponse{Outcome: rpc.StandbyFetched}),
		of(rpc.GrepLogs, rpc.LogsRequest{Job: "web", Incarnation: 7, Slot: 1, Epoch: 2, Options: api.LogOptions{Grep: "up"}}, line),
		of(rpc.CPUTimes, rpc.CPUTimesRequest{Containers: []string{"c1"}},
			rpc.CPUTimesResponse{Readings: []autoscale.Reading{{Container: "c1", Age: 9, CPU: 4}}}),
		of(rpc.ExplainScaling, rpc.ScalingRequest{Job: "web"}, rpc.ScalingResponse{Scaling: &api.Autoscaling{CPU: 1500, Needed: 3}}),
		of(rpc.Containers, rpc.ContainersRequest{Jobs: names}, rpc.ContainersResponse{}),
		of(rpc.Logs, rpc.LogsRequest{Job: "sum", Node: "n", Batches: true, FromStart: true}, rpc.LogsResponse{Lines: []byte{0, 2, 0}}),
		of(rpc.OfferLogCopies, rpc.LogCopiesRequest{Offers: []rpc.LogCopyOffer{{
			ID:   rpc.LogCopyID{Job: "sum", Incarnation: 7, Slot: 1, Epoch: 2, Node: "n"},
			Size: 9, Finished: at, Holders: []api.NodeID{"n"}, Offset: 6, Data: []byte("end"),
		}}}, rpc.LogCopiesResponse{Received: []int{9}}),
		of(rpc.FetchLogCopy, rpc.LogCopyID{Job: "sum", Incarnation: 7, Slot: 1, Epoch: 2, Node: "n"}, rpc.LogCopyPart{Data: []byte("end")}),
	}
}

// servesAll returns an endpoint without a network that has a handler for each operation.
func servesAll() *rpc.Endpoint {
	e := new(rpc.Endpoint)
	for _, s := range samples() {
		s.handle(e)
	}
	return e
}

func readRequest(e *rpc.Endpoint, frame []byte) (any, error) {
	return e.ReadRequest(bytes.NewReader(append(binary.AppendUvarint(nil, uint64(len(frame))), frame...)))
}

func wantJSON(t *testing.T, what string, v any, want string) {
	t.Helper()
	if got, err := json.Marshal(v); err != nil || string(got) != want {
		t.Errorf("%s: error %v\ngot  %s\nwant %s", what, err, got, want)
	}
}

// Nodes of different releases call each other. So each operation keeps the protocol and the JSON in testdata/wire.txt, which the
// encoder of an earlier version has written: it sends these very bytes, and loses nothing when it reads them.
func TestWireFormat(t *testing.T) {
	b, err := os.ReadFile("testdata/wire.txt")
	if err != nil {
		t.Fatal(err)
	}
	pinned, all, e := strings.Split(strings.TrimSpace(string(b)), "\n\n"), samples(), servesAll()
	if len(pinned) != len(all) {
		t.Fatalf("%d operations are pinned, and %d have samples", len(pinned), len(all))
	}
	for i, s := range all {
		t.Run(s.op, func(t *testing.T) {
			lines := strings.Split(pinned[i], "\n")
			protocol, request, response := lines[0], lines[1], lines[2]
			if s.protocol != protocol {
				t.Errorf("the protocol is %s, want %s", s.protocol, protocol)
			}
			wantJSON(t, "the request that is sent", s.request, request)
			wantJSON(t, "the response that is sent", s.response, response)
			req, err := readRequest(e, []byte(request))
			if err != nil {
				t.Fatal(err)
			}
			wantJSON(t, "the request that is read", req, request)
			resp, err := s.readResponse([]byte(response))
			if err != nil {
				t.Fatal(err)
			}
			wantJSON(t, "the response that is read", resp, response)
		})
	}
}

func TestWireFormatOfOtherFrames(t *testing.T) {
	const stale = `{"error":{"code":"stale","detail":"changed"},"last":true`
	err, granted := api.Errorf(api.Stale, "changed"), rpc.LeasesResponse{Granted: []string{"db"}}
	wantJSON(t, "a heartbeat", rpc.Logs.Response(rpc.LogsResponse{}, nil, false), `{}`)
	wantJSON(t, "a response before the last", rpc.RequestLeases.Response(granted, nil, false), `{"names":["db"]}`)
	wantJSON(t, "an error", rpc.RequestLeases.Response(rpc.LeasesResponse{}, err, true), stale+`}`)
	wantJSON(t, "an error with fields", rpc.RequestLeases.Response(granted, err, true), stale+`,"names":["db"]}`)
	wantJSON(t, "a request with zero values", rpc.Drain.Request(rpc.DrainRequest{}), `{"op":"drain"}`)
}

func TestUnknownOperationIsRefused(t *testing.T) {
	e := servesAll()
	req, err := readRequest(e, []byte(`{"op":"of a later release","names":["db"]}`))
	if err != nil {
		t.Fatal(err)
	}
	if err := e.Dispatch(t.Context(), req); api.CodeOf(err) != api.BadRequest {
		t.Errorf("got %v, want the code %s", err, api.BadRequest)
	}
}
