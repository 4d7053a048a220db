package rest_test

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// This file has the calls of the fake that answer the same whatever happened before.

// refused has the errors of calls that always fail.
var refused = map[string]error{
	"task web":        api.Errorf(api.Invalid, "web is no task: write JOB.INDEX"),
	"task web.9":      api.Errorf(api.TaskNotFound, "there is no task web.9"),
	"auction web.1 0": api.Errorf(api.AuctionExpired, "the sheet is gone"),
	"node n9":         api.Errorf(api.NodeNotFound, "there is no node n9"),
	"removenode n1":   api.Errorf(api.NodeAlive, "the node n1 is alive").WithHint("orch leave on it"),
	"explain none":    api.Errorf(api.JobNotFound, "no job is named none"),
	"secret gone":     api.Errorf(api.SecretNotFound, "no secret is named gone"),
}

// reply records a call, and returns its answer unless it must fail.
func reply[T any](f *fake, answer T, call string, args ...any) (T, error) {
	if err := f.call(call, args...); err != nil {
		var none T
		return none, err
	}
	return answer, nil
}

// text returns v as JSON.
func text(v any) string {
	b, _ := json.Marshal(v) // plain values: cannot fail
	return string(b)
}

func (f *fake) History(_ context.Context, name string) ([]api.Generation, error) {
	return reply(f, generations(), "history ", name)
}

func (f *fake) Tasks(_ context.Context, filter api.TaskFilter) ([]api.Task, error) {
	tasks := []api.Task{oneTask()}
	if filter.Job == "none" {
		tasks = nil
	}
	return reply(f, tasks, "tasks ", text(filter))
}

func (f *fake) Task(_ context.Context, id string) (api.Task, error) {
	return reply(f, oneTask(), "task ", id)
}

func (f *fake) RestartTask(_ context.Context, id string, _ api.TaskRestart) (api.Task, error) {
	return reply(f, oneTask(), "restarttask ", id)
}

func (f *fake) MoveTask(_ context.Context, id string, m api.Moving) (api.Task, error) {
	return reply(f, oneTask(), "movetask ", id, " ", text(m))
}

func (f *fake) Explain(_ context.Context, name string) (api.Explanation, error) {
	return reply(f, oneExplanation(), "explain ", name)
}

func (f *fake) Auction(_ context.Context, id string, back int) (api.Sheet, error) {
	return reply(f, oneSheet(), "auction ", id, " ", back)
}

func (f *fake) Services(context.Context) ([]api.NamedService, error) {
	return reply(f, []api.NamedService{oneService()}, "services")
}

func (f *fake) NamedService(_ context.Context, name string) (api.NamedService, error) {
	return reply(f, oneService(), "service ", name)
}

func (f *fake) Volumes(context.Context) ([]api.VolumeCopy, error) {
	return reply(f, []api.VolumeCopy{oneVolume()}, "volumes")
}

func (f *fake) Volume(_ context.Context, name string) ([]api.VolumeCopy, error) {
	return reply(f, []api.VolumeCopy{oneVolume()}, "volume ", name)
}

func (f *fake) CreateVolume(_ context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	return reply(f, []api.VolumeCopy{oneVolume()}, "createvolume ", v.Name, " ", v.Node)
}

func (f *fake) RemoveVolume(_ context.Context, name, node string) ([]api.VolumeCopy, error) {
	return reply(f, []api.VolumeCopy{oneVolume()}, "removevolume ", name, " ", node)
}

func (f *fake) PushImage(_ context.Context, p api.ImagePush, each func(api.ImageCopy) error) error {
	err := f.call("pushimage ", p.Image, " ", strings.Join(p.Nodes, ","))
	for _, c := range pushed() {
		if err == nil {
			err = each(c)
		}
	}
	return err
}

func (f *fake) Nodes(context.Context) ([]api.Node, error) {
	return reply(f, []api.Node{oneNode()}, "nodes")
}

func (f *fake) Node(_ context.Context, id string) (api.Node, error) {
	return reply(f, oneNode(), "node ", id)
}

func (f *fake) RemoveNode(_ context.Context, id string, o api.NodeRemoval) (api.Node, error) {
	if o.Force {
		id += " force"
	}
	return reply(f, oneNode(), "removenode ", id)
}

func (f *fake) DrainNode(_ context.Context, id string, d api.Draining) (api.Node, error) {
	return reply(f, oneNode(), "drainnode ", id, " ", text(d))
}

func (f *fake) CordonNode(_ context.Context, id string) (api.Node, error) {
	return reply(f, oneNode(), "cordonnode ", id)
}

func (f *fake) LabelNode(_ context.Context, id string, change api.LabelChange) (api.Node, error) {
	return reply(f, oneNode(), "labelnode ", id, " ", text(change))
}

func (f *fake) ResumeNode(_ context.Context, id string) (api.Node, error) {
	return reply(f, oneNode(), "resumenode ", id)
}

func (f *fake) Leave(_ context.Context, force bool) error { return f.call("leave ", force) }

func (f *fake) Cluster(context.Context) (api.Cluster, error) {
	return reply(f, oneCluster(), "cluster")
}

func (f *fake) JoinCluster(_ context.Context, j api.Joining) (api.Joined, error) {
	return reply(f, api.Joined{Already: true, Cluster: oneCluster()}, "join ", text(j))
}

func (f *fake) Usage(context.Context) ([]api.Usage, error) {
	return reply(f, []api.Usage{oneUsage()}, "usage")
}

func oneUsage() api.Usage {
	return api.Usage{Node: nodeA, Name: "n1", Used: api.Resources{CPUs: 1250, Memory: 3 << 30},
		Has: api.Resources{CPUs: 4000, Memory: 8 << 30}}
}

func (f *fake) Rotate(_ context.Context, r api.Rotation) (api.Rotated, error) {
	return reply(f, oneRotated(), "rotate ", text(r))
}

func oneRotated() api.Rotated {
	return api.Rotated{Stay: []api.NodeID{nodeA}, Away: []api.NodeID{}, Out: []api.NodeID{nodeB}}
}

func (f *fake) NodeContainers(_ context.Context, node string) ([]api.Container, error) {
	return reply(f, []api.Container{oneContainer()}, "containers ", node)
}

func (f *fake) NodeCompose(_ context.Context, node string) ([]api.ComposeContainer, error) {
	return reply(f, []api.ComposeContainer{oneComposeContainer()}, "nodecompose ", node)
}

func (f *fake) NodeDigest(_ context.Context, node string) (api.Digest, error) {
	return reply(f, oneDigest(), "digest ", node)
}

func (f *fake) NodeView(_ context.Context, node string) ([]api.Node, error) {
	return reply(f, []api.Node{oneNode()}, "nodeview ", node)
}

func (f *fake) NodeAsides(_ context.Context, node string) ([]api.Aside, error) {
	return reply(f, []api.Aside{oneAside()}, "nodeasides ", node)
}

func (f *fake) Secrets(context.Context) ([]api.Secret, error) {
	return reply(f, []api.Secret{oneSecret()}, "secrets")
}

func (f *fake) Secret(_ context.Context, name string) (api.Secret, error) {
	return reply(f, oneSecret(), "secret ", name)
}

func (f *fake) SetSecret(_ context.Context, name string, value []byte, o api.SecretOptions) (api.WrittenSecret, error) {
	if o.CreateOnly {
		return reply(f, api.WrittenSecret{Secret: oneSecret()}, "createsecret ", name, " ", len(value))
	}
	return reply(f, api.WrittenSecret{Secret: oneSecret()}, "setsecret ", name, " ", len(value))
}

func (f *fake) SendValue(_ context.Context, name string, value []byte, o api.ValueOptions) (api.DeployedValue, error) {
	return reply(f, api.DeployedValue{Project: o.Project, Version: "9f31c2e04be0a117"}, "sendvalue ", name, " ", len(value))
}

func (f *fake) RemoveSecret(_ context.Context, name string) (api.Secret, error) {
	return reply(f, oneSecret(), "removesecret ", name)
}

func (f *fake) Tokens(context.Context) ([]api.Token, error) {
	return reply(f, []api.Token{oneToken()}, "tokens")
}

func (f *fake) CreateToken(_ context.Context, r api.TokenRequest) (api.NewToken, error) {
	return reply(f, api.NewToken{Token: oneToken(), Value: api.TokenPrefix + "X"}, "createtoken ", text(r))
}

func (f *fake) RemoveToken(_ context.Context, name string) (api.Token, error) {
	return reply(f, oneToken(), "removetoken ", name)
}

func (f *fake) Ready(context.Context) error { return f.call("ready") }

func (f *fake) Version(context.Context) (api.Version, error) {
	return reply(f, oneVersion(), "version")
}

func (f *fake) CountImageLayers(_ context.Context, image api.ImageLayers) (api.PresentLayers, error) {
	return api.PresentLayers{Present: len(image.Layers)}, nil
}
