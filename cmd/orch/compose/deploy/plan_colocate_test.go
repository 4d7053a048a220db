package deploy_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/placement"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A racingCluster starts each job after a random time, and on a random node unless it knows of a volume that the job mounts. As
// in a real one, the other nodes learn of a new volume only a while after a node has begun to make it.
type racingCluster struct {
	*clitest.Fake
	noVolumes bool // CreateVolume is refused, as for a token with the role deploy

	lock   sync.Mutex // guards what follows
	rng    *rand.Rand
	known  map[string]api.NodeID   // by volume
	copies map[string][]api.NodeID // by volume
}

func (r *racingCluster) draw(n int) int {
	r.lock.Lock()
	defer r.lock.Unlock()
	return r.rng.IntN(n)
}

// makeOn makes volumes on a node, and returns when the cluster knows that.
func (r *racingCluster) makeOn(node api.NodeID, volumes ...string) {
	time.Sleep(time.Duration(r.draw(300)) * time.Millisecond)
	r.lock.Lock()
	defer r.lock.Unlock()
	for _, name := range volumes {
		if !slices.Contains(r.copies[name], node) {
			r.copies[name] = append(r.copies[name], node)
		}
		if r.known[name] == "" {
			r.known[name] = node
		}
	}
}

func (r *racingCluster) CreateVolume(_ context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	if r.noVolumes {
		return nil, api.Errorf(api.Forbidden, "token ci has the role deploy")
	}
	r.makeOn(api.NodeID(v.Node), v.Name)
	return nil, nil
}

func (r *racingCluster) Put(ctx context.Context, job api.Job, o api.WriteOptions) (api.Written, error) {
	time.Sleep(time.Duration(r.draw(300)) * time.Millisecond)
	node := r.NodeList[r.draw(len(r.NodeList))].ID
	r.lock.Lock()
	for _, name := range job.BindingVolumes(0) {
		if r.known[name] != "" {
			node = r.known[name]
		}
	}
	r.lock.Unlock()
	if placement.NodeOf(job.Constraints) != "" {
		node = placement.NodeOf(job.Constraints)
	}
	r.makeOn(node, job.BindingVolumes(0)...)
	return r.Fake.Put(ctx, job, o)
}

// deployTo runs orch deploy against any client, in virtual time.
func deployTo(t *testing.T, c console.Client, args ...string) clitest.Result {
	t.Helper()
	var out bytes.Buffer
	var code int
	testkit.InVirtualTime(t, func(t *testing.T) {
		env := clitest.NewEnv(nil)
		env.Stderr, env.Now = &out, time.Now
		env.Connect = func([]string, string) (console.Client, error) { return c, nil }
		code = commands.Execute(t.Context(), env, append([]string{"deploy"}, args...))
	})
	return clitest.Result{Line: "deploy " + strings.Join(args, " "), Code: code, Err: out.String()}
}

// TestDeployMakesEachVolumeOnce draws projects whose steps and services share new volumes, and the order in which they start.
func TestDeployMakesEachVolumeOnce(t *testing.T) {
	testkit.Long(t)
	nodes := groupCluster(t, "").NodeList
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 0))
		file := "volumes: {v0: {}, v1: {}, v2: {}}\nservices:\n"
		volumes := 1 + rng.IntN(3)
		for i := range 2 + rng.IntN(4) {
			var mounts []string
			for _, v := range rng.Perm(volumes)[:1+rng.IntN(volumes)] {
				mounts = append(mounts, fmt.Sprintf(`"v%d:/v%d"`, v, v))
			}
			kind := []string{"restart: always", `restart: "no"`, "restart: on-failure"}[rng.IntN(3)]
			file += fmt.Sprintf("  s%d: {image: x, %s, volumes: [%s]}\n", i, kind, strings.Join(mounts, ", "))
		}
		testkit.Write(t, "compose.yaml", file)
		r := &racingCluster{Fake: clitest.ObedientCluster(""), noVolumes: seed%2 == 1, rng: rng, known: map[string]api.NodeID{},
			copies: map[string][]api.NodeID{}}
		r.NodeList = nodes
		if got := deployTo(t, r); got.Code != exit.Done {
			t.Fatalf("seed %d: got %s\n%s", seed, got.Text(), file)
		}
		for name, on := range r.copies {
			if len(on) != 1 {
				t.Fatalf("seed %d: %s was made on %v, want on one node\n%s", seed, name, on, file)
			}
		}
		for _, job := range r.JobList {
			if (!r.noVolumes || volumes == 1) && len(job.Constraints) > 0 {
				t.Fatalf("seed %d: %s has the constraints %q, want none\n%s", seed, job.Name, job.Constraints, file)
			}
		}
	}
}

// A completed step gets the constraint of a service that joins its group, and no change that would run it again.
func TestDeployRunsACompletedStepOnce(t *testing.T) {
	const step = "volumes: {v: {}}\nservices:\n  migrate: {image: x, deploy: {mode: replicated-job}, volumes: [\"v:/v\"]}\n"
	const web = "  web: {image: x, volumes: [\"v:/v\", \"./logs:/logs\"]}\n"
	f := groupCluster(t, step)
	runDeploy(t, f).Want(t, exit.Done)
	f.JobList[0].Status.State = api.JobComplete
	before := f.JobList[0]
	testkit.Write(t, "compose.yaml", step+web)
	runDeploy(t, f).Want(t, exit.Done)
	if got := f.JobList[0]; !before.SameWork(got) {
		t.Errorf("got changes to %q, want the same work", before.Differs(got))
	}
	wantConstraints(t, f, onNode+string(f.NodeList[0].ID), "shop-migrate", "shop-web")
}
