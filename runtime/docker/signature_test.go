package docker_test

import (
	"crypto/ed25519"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// TestCopiedLabels runs containers with the labels of a task. docker run does that with an
// image that was made from the task's container.
func TestCopiedLabels(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	spec := r.spec("web", "sleep")
	spec.Labels.LockFile = "/srv/größe/\xff" // as odd as a path may be
	task := r.start(t, spec)
	old := r.open(t, node) // of the first release, which signs nothing
	unsigned, err := old.Start(t.Context(), r.spec("old", "sleep"), nil)
	testkit.Must(t, err)
	in := r.inspect(t, task.ID)
	run := func(name string, changes map[string]string) string {
		return r.runByHand(t, name, in.Config.Labels, changes)
	}
	later := spec.Labels
	later.Epoch = 9
	want := map[string]runtime.Proof{
		task.ID:      runtime.Proven,
		unsigned.ID:  runtime.Unsigned,
		run("", nil): runtime.Copied,
		run("", map[string]string{"orch.epoch": "9"}):                                            runtime.Copied,
		run("", map[string]string{"orch.epoch": "9", "orch.signature": ""}):                      runtime.Copied,
		run(docker.NameOf(later), map[string]string{"orch.epoch": "9"}):                          runtime.Copied,
		run("orch-"+strings.ToLower(r.cluster), map[string]string{"orch.signature": "nonsense"}): runtime.Copied,
	}
	for what, d := range map[string]*docker.Driver{"its node": r.Driver, "one without a key": old} {
		list, err := d.List(t.Context())
		if err != nil || len(list) != len(want) {
			t.Errorf("%s lists %d containers (%v), want %d", what, len(list), err, len(want))
		}
		for _, c := range list {
			if c.Proof != want[c.ID] {
				t.Errorf("%s calls the labels of %s %q, want %q", what, c.Labels.Task(), c.Proof, want[c.ID])
			}
		}
	}
	spec.Labels.Epoch = 9
	if _, err := r.Start(t.Context(), spec, nil); !says(err, "in use by a container not managed by orch") {
		t.Errorf("Start under the name of a copy: %v, want words for it", err)
	}
	testkit.Must(t, r.cli.ContainerRename(t.Context(), task.ID, "mine-"+strings.ToLower(r.cluster)))
	if c, _ := drivertest.Find(t, r, task.ID); c.Proof != runtime.Copied {
		t.Errorf("once it is renamed its labels are %q, want %q", c.Proof, runtime.Copied)
	}
}

// TestSignatureStays checks a signature from an earlier release. All later ones must accept
// it, or tasks would count as copies after an upgrade.
func TestSignatureStays(t *testing.T) {
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	testkit.Must(t, err)
	id, err := peer.IDFromPrivateKey(key)
	testkit.Must(t, err)
	l := rig{cluster: "c"}.spec("web").Labels
	l.Node, l.Ports = api.NodeID(id.String()), []api.Port{{Target: 80, Published: 8080, Protocol: "tcp", Mode: "host"}}
	labels := map[string]string{
		"orch.cluster": "c", "orch.job": "web", "orch.life": "1763842000000", "orch.slot": "0", "orch.epoch": "1", "orch.task": "web.0",
		"orch.node": string(l.Node), "orch.boot": "b1", "orch.template_hash": "abc", "orch.lock": "/run/orch.lock",
		"orch.resources": `{"cpus":"0.1","memory":67108864}`, "orch.ports": `[{"target":80,"published":8080}]`, "orch.stop_timeout": "1s",
		"orch.signature": "52PqdkP2wMNFYmZqFOoWIwIRdIWnvI4YgMHCMV6swcQqefBcElUzjBouK7anO9HZqT/OSWChruoO7qZnVclDBQ",
		"orch.later":     "a label of a later release", "maintainer": "the image's",
	}
	if got := docker.ProofOf("/"+docker.NameOf(l), labels, l); got != runtime.Proven {
		t.Errorf("its labels are %q, want them proven", got)
	}
	if err := docker.Sign(key, docker.NameOf(l), labels); err != nil ||
		labels["orch.signature"] != "52PqdkP2wMNFYmZqFOoWIwIRdIWnvI4YgMHCMV6swcQqefBcElUzjBouK7anO9HZqT/OSWChruoO7qZnVclDBQ" {
		t.Errorf("the signature is %s (%v)", labels["orch.signature"], err)
	}
}
