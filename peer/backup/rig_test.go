package backup

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/identity"
)

func init() { work = 4 }

const (
	first   api.NodeID = "12D3KooWAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
	second  api.NodeID = "12D3KooWBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBB"
	founder api.NodeID = "12D3KooWCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCC"
)

var (
	then = time.Date(2026, 12, 1, 3, 0, 0, 0, time.UTC)
	now  = then.Add(48 * time.Hour)

	earlierKey = identity.Secret{Key: [32]byte{1}, Cluster: [5]byte{9}}
	oldKey     = identity.Secret{Key: [32]byte{2}, Cluster: [5]byte{9}}
	newKey     = identity.Secret{Key: [32]byte{3}}
)

// example returns the backup of a cluster of two nodes that has one of each kind of record, in the middle of a rotation of its secret.
func example(t testing.TB) *Backup {
	b := &Backup{Time: then, Release: "0.4.0", Tokens: []string{oldKey.Token(), earlierKey.Token()}}
	stamp := record.Writer(first + ".boot").FirstStamp(uint64(then.UnixMilli()))
	add := func(r gossip.Record, err error) {
		testkit.Must(t, err)
		b.Records = append(b.Records, r)
	}
	seal := func(key identity.Secret, name, value string) record.SealedValue {
		v := key.Seal(name, []byte(value))
		v.Length = len(v.Sealed)
		return v
	}
	job := func(name string, set func(*record.Job)) {
		j := &record.Job{Spec: api.NewJob(), Stamp: stamp}
		j.Spec.Name, j.Spec.Driver, j.Spec.Image, j.Spec.Replicas = name, "docker", "app:1", 1
		set(j)
		add(j.Record(then))
	}
	volume := func(name string, node api.NodeID, v record.Volume) {
		v.Node, v.Incarnation, v.Driver, v.Stamp = node, 7, "local", stamp
		v.Key = record.VolumeKey{Name: name, Engine: string(node[8:20])}
		add(v.Record(then))
	}
	mount := func(kind, source string) []api.Volume {
		return []api.Volume{{Type: kind, Source: source, Target: "/data"}}
	}

	add((&record.Member{ID: first, Name: "first", Stamp: stamp}).Record(then))
	add((&record.Member{ID: second, Name: "second", Stamp: stamp}).Record(then))
	values := []record.SealedValue{seal(oldKey, "password", "current"), seal(earlierKey, "password", "earlier")}
	add((&record.Secret{Name: "password", Values: values, Stamp: stamp}).Record(then))
	login := api.LoginPrefix + "registry.example"
	add((&record.Secret{Name: login, Values: []record.SealedValue{seal(earlierKey, login, "me:mine")}, Stamp: stamp}).Record(then))
	url := seal(oldKey, record.ReceiverSealName("chat"), "https://chat.example/hook").Sealed
	add((&record.Receiver{Name: "chat", Host: "chat.example", URL: url, Stamp: stamp}).Record(then))
	add(record.Encode("t/ci", record.Token{Hash: "00", Role: api.DeployRole, Projects: []string{"shop"}}, stamp, false, then))

	job("web", func(j *record.Job) {
		j.Spec.Image, j.Spec.Digest = "nginx", "sha256:0000000000000000000000000000000000000000000000000000000000000000"
		j.Spec.Secrets = []api.SecretFile{{Secret: "password", Path: "/run/secrets/password", Version: values[0].Version}}
		previous := j.Spec
		previous.Secrets = []api.SecretFile{{Secret: "password", Path: "/run/secrets/password", Version: values[1].Version}}
		j.Previous, j.Keys = &previous, []record.UsedKey{{Key: record.ConfinementPrefix, Request: "ci"}}
	})
	job("db", func(j *record.Job) { j.Spec.Volumes = mount("volume", "pgdata") })
	volume("pgdata", first, record.Volume{Quorum: &record.Quorum{Voters: []api.NodeID{first, second}}})
	volume("pgdata", second, record.Volume{Copy: true, Priority: record.PriorityGivenUp})
	job("files", func(j *record.Job) {
		j.Spec.Volumes, j.Spec.Constraints = mount("bind", "/srv/files"), []string{"node.id==" + string(second)}
	})
	add((&record.Pin{Node: second, Sources: []string{"/srv/files"}, Key: record.PinKey{Job: "files"}, Stamp: stamp}).Record(then))
	job("cache", func(*record.Job) {})
	owned := gossip.Stamp{Major: 1, Mid: string(first), Minor: 1, Writer: stamp.Writer}
	slot := record.SlotKey{Job: "cache", Incarnation: then.UnixMilli()}
	add((&record.Assignment{State: api.Running, AnonymousVolumes: "/var/cache", Key: slot, Stamp: owned}).Record(then))
	job("logs", func(j *record.Job) { j.Spec.Type, j.Spec.Volumes = api.GlobalJob, mount("volume", "positions") })
	volume("positions", first, record.Volume{})
	job("nightly", func(j *record.Job) {
		j.Spec.Type, j.Spec.Schedule, j.Spec.Restart.Policy = api.BatchJob, "0 3 * * *", "no"
	})
	job("gone", func(j *record.Job) { j.Removed = true })
	add(record.Encode("x/later", "of a later release", stamp, false, then))
	return b
}
