package clitest

import (
	"cmp"
	"context"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
)

func (f *Fake) Nodes(context.Context) ([]api.Node, error) { return f.NodeList, f.Err }

func (f *Fake) RemoveNode(_ context.Context, id string, _ api.NodeRemoval) (api.Node, error) {
	for _, n := range f.NodeList {
		if n.Name == id && n.Status == api.NodeReady {
			return n, api.Errorf(api.NodeAlive, "node %s is alive", id)
		} else if n.Name == id {
			return n, nil
		}
	}
	return api.Node{}, api.Errorf(api.NodeNotFound, "there is no node %s", id)
}

func (f *Fake) DrainNode(ctx context.Context, id string, _ api.Draining) (api.Node, error) {
	if n, err := f.Node(ctx, id); err != nil {
		return n, err
	}
	for i := range f.NodeList {
		if f.NodeList[i].Name == id {
			f.NodeList[i].Status = cmp.Or(f.Drains, api.NodeDrained)
		}
	}
	return f.Node(ctx, id)
}

func (f *Fake) CordonNode(ctx context.Context, id string) (api.Node, error) {
	n, err := f.Node(ctx, id)
	n.Cordoned = true
	f.storeNode(n)
	return n, err
}

// LabelNode returns a node that was started with the label zone=eu.
func (f *Fake) LabelNode(ctx context.Context, id string, change api.LabelChange) (api.Node, error) {
	n, err := f.Node(ctx, id)
	n.Labels = map[string]string{"zone": "eu"}
	for key, value := range change {
		if value != nil {
			n.Labels[key] = *value
		}
	}
	f.storeNode(n)
	return n, err
}

func (f *Fake) ResumeNode(ctx context.Context, id string) (api.Node, error) {
	n, err := f.Node(ctx, id)
	n.Status = api.NodeReady
	n.Cordoned = false
	f.storeNode(n)
	return n, err
}

func (f *Fake) storeNode(n api.Node) {
	for i := range f.NodeList {
		if f.NodeList[i].ID == n.ID {
			f.NodeList[i] = n
		}
	}
}

func (f *Fake) Node(ctx context.Context, id string) (api.Node, error) {
	if f.Silent {
		<-ctx.Done()
		return api.Node{}, ctx.Err()
	}
	for _, n := range f.NodeList {
		if n.Name == id || string(n.ID) == id || id == "self" && n.Self {
			for line := range strings.Lines(ReadAll(f.AgentFile)) {
				if allow, ok := strings.CutPrefix(strings.TrimSpace(line), "ORCH_ALLOW="); ok {
					n.Allow = strings.Split(allow, ",")
				}
			}
			return n, f.Err
		}
	}
	return api.Node{}, api.Errorf(api.NodeNotFound, "there is no node %s", id)
}

func (f *Fake) JoinCluster(_ context.Context, j api.Joining) (api.Joined, error) {
	f.did("join %s %v %s", j.Token, j.Peers, j.Timeout)
	return f.Joined, f.Refused
}

// Cluster describes a cluster whose nodes are all ready.
func (f *Fake) Cluster(context.Context) (api.Cluster, error) {
	return api.Cluster{Ready: true, Alarms: f.Alarms, Nodes: api.NodeCount{Known: len(f.NodeList), Alive: len(f.NodeList)}}, f.Err
}

// Tokens lists f.TokenList.
func (f *Fake) Tokens(context.Context) ([]api.Token, error) {
	if f.Forbidden != "" {
		return nil, api.Errorf(api.Forbidden, "token ci has the role deploy")
	}
	return f.TokenList, f.Err
}

// Rotate puts nodes out by their names.
func (f *Fake) Rotate(_ context.Context, r api.Rotation) (api.Rotated, error) {
	f.did("rotate without %v, revoke %v, keep %v", r.Without, r.Revoke, r.Keep)
	return api.Rotated{Stay: r.Stay, Out: []api.NodeID{}}, f.Refused
}

// Leave makes the agent unreachable, unless f.Keeps is set.
func (f *Fake) Leave(context.Context, bool) error {
	if !f.Keeps {
		f.TasksAt = func(int) ([]api.Task, error) { return nil, rest.ErrUnreachable }
	}
	return f.Err
}

func (f *Fake) NodeCompose(ctx context.Context, id string) ([]api.ComposeContainer, error) {
	n, err := f.Node(ctx, id)
	all, ok := f.Compose[n.Name]
	if err == nil && !ok && f.Compose != nil {
		err = api.Errorf(api.NodeUnreachable, "node %s is not responding", n.Name)
	}
	return all, err
}

// NodeDigest returns f.Digests, or the same digest for all nodes.
func (f *Fake) NodeDigest(ctx context.Context, id string) (api.Digest, error) {
	n, err := f.Node(ctx, id)
	f.Mu.Lock()
	defer f.Mu.Unlock()
	return api.Digest{Node: n.ID, Name: n.Name, Digest: cmp.Or(f.Digests[n.Name], "1a58423fd58c036a"), Records: 9}, err
}

func (f *Fake) NodeView(ctx context.Context, _ string) ([]api.Node, error) { return f.Nodes(ctx) }

// answering is Node for a request that the node itself has to answer.
func (f *Fake) answering(ctx context.Context, id string) (api.Node, error) {
	n, err := f.Node(ctx, id)
	if f.Mute == n.Name {
		return api.Node{}, api.Errorf(api.NodeUnreachable, "node %s cannot be reached: stream reset", n.Name)
	}
	return n, err
}

func (f *Fake) NodeAsides(ctx context.Context, id string) ([]api.Aside, error) {
	n, err := f.answering(ctx, id)
	return f.Asides[n.Name], err
}

// Restore submits a job of f.Asides.
func (f *Fake) Restore(ctx context.Context, node string, r api.Restoring, o api.WriteOptions) (api.Written, error) {
	n, _ := f.Node(ctx, node)
	for _, a := range f.Asides[n.Name] {
		if a.Job == r.Job && a.File == r.File {
			f.did("restore %s of %s from %s", r.Job, r.File, n.Name)
			return f.Submit(ctx, *a.Spec, o)
		}
	}
	return api.Written{}, api.Errorf(api.JobNotFound, "node %s has set aside no job %s", n.Name, r.Job)
}

// NodeContainers returns a container for each running task, and f.Strays.
func (f *Fake) NodeContainers(ctx context.Context, id string) ([]api.Container, error) {
	n, err := f.answering(ctx, id)
	if err != nil {
		return nil, err
	}
	tasks, _ := f.TasksAt(f.Polls)
	var held []api.Container
	for _, t := range tasks {
		if t.Node == n.ID && t.State == api.Running {
			held = append(held, api.Container{ID: "c-" + t.Attempt, Driver: t.Driver, Node: n.ID,
				Attempt: t.Attempt, Job: t.Job, Life: t.Life, Index: t.Index,
				Epoch: t.Epoch, Hash: t.TemplateHash, State: "running", Resources: t.Resources})
		}
	}
	f.Mu.Lock()
	defer f.Mu.Unlock()
	return append(held, f.Strays[n.Name]...), nil
}

func (f *Fake) Version(context.Context) (api.Version, error) {
	return api.Version{Version: "9.9.9", Wire: [2]int{1, 2}, Go: "go1", OS: "plan9", Arch: "mips", Commit: "abc"}, f.Err
}

func (f *Fake) View() (api.View, bool) { return f.OwnView, f.Seen }
