package rest

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// maxLogEntry is how many bytes one line of a stream of JSON lines can have.
const maxLogEntry = 1 << 20

var _ api.Service = (*Client)(nil)

// write calls a route that changes a job. It gives the request an idempotency key if it has none,
// so that it can be sent to another endpoint when it is unknown whether it arrived.
func (c *Client) write(ctx context.Context, rt routeTo[api.Job], q request) (api.Written, error) {
	if q.opts.Key == "" {
		q.opts.Key = rand.Text()
	}
	res, err := rt.send(ctx, c, q)
	if err != nil {
		return api.Written{}, err
	}
	defer res.Body.Close()
	wr := getWritten(res.Header)
	if err := decodeResponse(res, &wr.Job); err != nil {
		return api.Written{}, fmt.Errorf("the write was accepted, but: %w", err)
	}
	wr.Job.Durability = nil // the same as Disks and Wanted
	return wr, nil
}

// Submit implements api.Service.
func (c *Client) Submit(ctx context.Context, job api.Job, o api.WriteOptions) (api.Written, error) {
	return c.write(ctx, createJob, request{body: job.Spec(), opts: o})
}

// Put implements api.Service.
func (c *Client) Put(ctx context.Context, job api.Job, o api.WriteOptions) (api.Written, error) {
	return c.write(ctx, putJob, request{name: job.Name, body: job.Spec(), opts: o})
}

// Jobs implements api.Service.
func (c *Client) Jobs(ctx context.Context) ([]api.Job, error) {
	return listJobs.call(ctx, c, request{})
}

// Job implements api.Service.
func (c *Client) Job(ctx context.Context, name string) (api.Job, error) {
	return getJob.call(ctx, c, request{name: name})
}

// Plan implements api.Service.
func (c *Client) Plan(ctx context.Context, job api.Job, create bool, o api.WriteOptions) (api.Job, error) {
	rt := putJob
	if create {
		rt = createJob
	}
	return rt.call(ctx, c, request{name: job.Name, query: parameters("dry_run", "true"), body: job.Spec(), opts: o})
}

// History implements api.Service.
func (c *Client) History(ctx context.Context, name string) ([]api.Generation, error) {
	return getJobHistory.call(ctx, c, request{name: name})
}

// Generation implements api.Service.
func (c *Client) Generation(ctx context.Context, name, which string) (api.Job, error) {
	return getJob.call(ctx, c, request{name: name, query: url.Values{"generation": {which}}})
}

// Remove implements api.Service.
func (c *Client) Remove(ctx context.Context, name string, o api.WriteOptions) (api.Written, error) {
	return c.write(ctx, removeJob, request{name: name, query: parameters("force", trueOrEmpty(o.Force)), opts: o})
}

// Scale implements api.Service.
func (c *Client) Scale(ctx context.Context, name string, replicas int, o api.WriteOptions) (api.Written, error) {
	return c.write(ctx, scaleJob, request{name: name, body: scaling{Replicas: &replicas}, opts: o})
}

// Stop implements api.Service.
func (c *Client) Stop(ctx context.Context, name string, o api.WriteOptions) (api.Written, error) {
	return c.write(ctx, stopJob, request{name: name, opts: o})
}

// Restart implements api.Service.
func (c *Client) Restart(ctx context.Context, name string, o api.WriteOptions) (api.Written, error) {
	return c.write(ctx, restartJob, request{name: name, opts: o})
}

// Restore implements api.Service.
func (c *Client) Restore(ctx context.Context, node string, r api.Restoring, o api.WriteOptions) (api.Written, error) {
	return c.write(ctx, restoreJob, request{name: node, body: r, opts: o})
}

// Tasks implements api.Service.
func (c *Client) Tasks(ctx context.Context, f api.TaskFilter) ([]api.Task, error) {
	return listTasks.call(ctx, c,
		request{query: parameters("job", f.Job, "node", f.Node, "state", string(f.State), "all", trueOrEmpty(f.All))})
}

// Task implements api.Service.
func (c *Client) Task(ctx context.Context, id string) (api.Task, error) {
	return getTask.call(ctx, c, request{name: id})
}

// RestartTask implements api.Service.
func (c *Client) RestartTask(ctx context.Context, id string) (api.Task, error) {
	return restartTask.call(ctx, c, request{name: id})
}

// MoveTask implements api.Service.
func (c *Client) MoveTask(ctx context.Context, id string, m api.Moving) (api.Task, error) {
	return moveTask.call(ctx, c, request{name: id, body: m})
}

// Logs implements api.Service. If the connection to the node breaks, it fails, after it has passed
// on the lines that it got.
func (c *Client) Logs(ctx context.Context, names []string, o api.LogOptions, each func(api.LogLine) error) error {
	q := request{query: logParameters(o), accept: mediaLines}
	rt := getLogs
	switch {
	case o.Project != "":
		q.query.Set("project", o.Project)
	case len(names) != 1:
		q.query.Set("name", strings.Join(names, ","))
	case api.ValidJobName(names[0]):
		rt, q.name = getJobLogs, names[0]
	default:
		rt, q.name = getTaskLogs, names[0]
	}
	res, err := rt.send(ctx, c, q)
	if err != nil {
		return err
	}
	defer res.Body.Close() // ends the stream if it goes on
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, maxLogEntry)
	for lines.Scan() {
		if len(lines.Bytes()) == 0 {
			continue // only shows that the connection works
		}
		var l api.LogLine
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			return fmt.Errorf("the answer is not in the form of orch's API: %w", err)
		}
		if l.Fault != nil && l.Task == "" && l.Node == "" {
			return l.Fault
		}
		if err := each(l); err != nil {
			return err
		}
	}
	switch err := lines.Err(); {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("the connection broke: %w", err)
	case err != nil:
		return fmt.Errorf("read logs: %w", err)
	}
	return nil
}

// logParameters returns the query for o.
func logParameters(o api.LogOptions) url.Values {
	tail := strconv.Itoa(o.Tail)
	if o.Tail < 0 {
		tail = "all"
	}
	return parameters("tail", tail, "follow", trueOrEmpty(o.Follow), "since", timeOrEmpty(o.Since),
		"until", timeOrEmpty(o.Until), "stream", strings.Join(o.Streams, ","), "grep", o.Grep)
}

// Explain implements api.Service.
func (c *Client) Explain(ctx context.Context, name string) (api.Explanation, error) {
	return explainRoute(name).call(ctx, c, request{name: name})
}

// ExplainPath returns the path that explains a job or a task.
func ExplainPath(name string) string { return explainRoute(name).url(name, nil) }

// explainRoute returns the route that explains name, which is a job or a task.
func explainRoute(name string) routeTo[api.Explanation] {
	if api.ValidJobName(name) {
		return explainJob
	}
	return explainTask
}

// Auction implements api.Service.
func (c *Client) Auction(ctx context.Context, id string, back int) (api.Sheet, error) {
	return getTaskAuction.call(ctx, c, request{name: id, query: auctionQuery(back)})
}

// AuctionPath returns the path of the latest auction for a task, or of the back-th one before it.
func AuctionPath(id string, back int) string { return getTaskAuction.url(id, auctionQuery(back)) }

// Services implements api.Service.
func (c *Client) Services(ctx context.Context) ([]api.NamedService, error) {
	return listServices.call(ctx, c, request{})
}

// NamedService implements api.Service.
func (c *Client) NamedService(ctx context.Context, name string) (api.NamedService, error) {
	return getService.call(ctx, c, request{name: name})
}

// Volumes implements api.Service.
func (c *Client) Volumes(ctx context.Context) ([]api.VolumeCopy, error) {
	return listVolumes.call(ctx, c, request{})
}

// Volume implements api.Service.
func (c *Client) Volume(ctx context.Context, name string) ([]api.VolumeCopy, error) {
	return getVolume.call(ctx, c, request{name: name})
}

// CreateVolume implements api.Service.
func (c *Client) CreateVolume(ctx context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	return createVolume.call(ctx, c, request{body: v})
}

// RemoveVolume implements api.Service.
func (c *Client) RemoveVolume(ctx context.Context, name, node string) ([]api.VolumeCopy, error) {
	return removeVolume.call(ctx, c, request{name: name, query: parameters("node", node)})
}

// Nodes implements api.Service.
func (c *Client) Nodes(ctx context.Context) ([]api.Node, error) {
	return listNodes.call(ctx, c, request{})
}

// Node implements api.Service.
func (c *Client) Node(ctx context.Context, id string) (api.Node, error) {
	return getNode.call(ctx, c, request{name: id})
}

// RemoveNode implements api.Service.
func (c *Client) RemoveNode(ctx context.Context, id string) (api.Node, error) {
	return forgetNode.call(ctx, c, request{name: id})
}

// CordonNode implements api.Service.
func (c *Client) CordonNode(ctx context.Context, id string) (api.Node, error) {
	return cordonNode.call(ctx, c, request{name: id})
}

// ResumeNode implements api.Service.
func (c *Client) ResumeNode(ctx context.Context, id string) (api.Node, error) {
	return resumeNode.call(ctx, c, request{name: id})
}

// DrainNode implements api.Service.
func (c *Client) DrainNode(ctx context.Context, id string, d api.Draining) (api.Node, error) {
	return drainNode.call(ctx, c, request{name: id, body: d})
}

// LabelNode implements api.Service.
func (c *Client) LabelNode(ctx context.Context, id string, change api.LabelChange) (api.Node, error) {
	return labelNode.call(ctx, c, request{name: id, body: change})
}

// NodeContainers implements api.Service.
func (c *Client) NodeContainers(ctx context.Context, node string) ([]api.Container, error) {
	return listContainersOfNode.call(ctx, c, request{name: node})
}

// NodeCompose implements api.Service.
func (c *Client) NodeCompose(ctx context.Context, node string) ([]api.ComposeContainer, error) {
	return listComposeOfNode.call(ctx, c, request{name: node})
}

// NodeDigest implements api.Service.
func (c *Client) NodeDigest(ctx context.Context, node string) (api.Digest, error) {
	return getDigestOfNode.call(ctx, c, request{name: node})
}

// NodeView implements api.Service.
func (c *Client) NodeView(ctx context.Context, node string) ([]api.Node, error) {
	return listNodesSeenByNode.call(ctx, c, request{name: node})
}

// NodeAsides implements api.Service.
func (c *Client) NodeAsides(ctx context.Context, node string) ([]api.Aside, error) {
	return listAsideOfNode.call(ctx, c, request{name: node})
}

// AsidePath returns the path of the jobs that a node has quarantined ("set aside") after a long absence.
func AsidePath(node api.NodeID) string { return listAsideOfNode.url(string(node), nil) }

// Cluster implements api.Service.
func (c *Client) Cluster(ctx context.Context) (api.Cluster, error) {
	return getCluster.call(ctx, c, request{})
}

// JoinCluster implements api.Service. If the server runs on this machine and must not get the token
// of the Client (see NewClient), it must not get the join token either: JoinCluster then fails with
// ErrWithheld.
func (c *Client) JoinCluster(ctx context.Context, j api.Joining) (api.Joined, error) {
	return joinCluster.call(ctx, c, request{body: j, secret: true})
}

// Usage implements api.Service.
func (c *Client) Usage(ctx context.Context) ([]api.Usage, error) {
	return listUsage.call(ctx, c, request{})
}

// Rotate implements api.Service.
func (c *Client) Rotate(ctx context.Context, r api.Rotation) (api.Rotated, error) {
	return rotateSecret.call(ctx, c, request{body: r})
}

// Leave implements api.Service.
func (c *Client) Leave(ctx context.Context, force bool) error {
	_, err := leaveCluster.call(ctx, c, request{body: leaving{Force: force}})
	return err
}

// Ready implements api.Service.
func (c *Client) Ready(ctx context.Context) error {
	_, err := c.Raw(ctx, getReady.path)
	return err
}

// Version implements api.Service.
func (c *Client) Version(ctx context.Context) (api.Version, error) {
	return getVersion.call(ctx, c, request{})
}

// auctionQuery returns the query for the back-th auction before the latest.
func auctionQuery(back int) url.Values {
	if back <= 0 {
		return nil
	}
	return parameters("n", strconv.Itoa(back))
}
