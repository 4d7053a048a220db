package requests_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/memnet"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

var bindOptions = map[string]string{"type": "none", "o": "bind", "device": "/etc"}

// deployer returns the context of requests with a token for the project shop that allows nothing.
func deployer(t *testing.T) context.Context {
	return api.WithCaller(t.Context(), api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}})
}

// inProject returns a small job of a project that mounts these named volumes.
func inProject(project, name string, volumes ...string) api.Job {
	j := peertest.Container(name, "x", 1)
	j.Labels, j.Resources.CPUs = map[string]string{api.LabelProject: project}, 10
	for _, v := range volumes {
		j.Volumes = append(j.Volumes, api.Volume{Type: "volume", Source: v, Target: "/" + v})
	}
	return j
}

func enter(ctx context.Context, n *peertest.Node, task string) (api.ExecEnd, error) {
	return n.Agent.Exec(ctx, task, api.Exec{Command: []string{"id"}}, api.ExecClient{Stdout: io.Discard, Stderr: io.Discard})
}

// A token neither replaces a job that has more than it allows, nor enters a task that still has such a version.
func TestClusterTokenAndTheFormThatRuns(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		ci, n, o := deployer(t), c.Nodes[1], api.WriteOptions{}
		strong, tame := inProject("shop", "shop-ops"), inProject("shop", "shop-ops")
		strong.Privileged, tame.Resources.CPUs = true, 64000
		c.Run(10*time.Second, strong)
		c.Refused(api.Forbidden, "cannot change job shop-ops")(n.Agent.Put(ci, tame, o))
		c.Did(n.Agent.Put(ci, strong, o))
		c.Did(n.Agent.Restart(ci, "shop-ops", o))
		c.Pass(30 * time.Second)

		c.Put(n, tame, o) // it fits nowhere, so the old task goes on
		c.Pass(30 * time.Second)
		for _, from := range c.Nodes {
			c.Did(enter(t.Context(), from, "shop-ops"))
			c.Refused(api.Forbidden, "requires privileged")(enter(ci, from, "shop-ops"))
		}
		tame.Resources.CPUs = 10
		c.Put(n, tame, o)
		c.Pass(time.Minute)
		c.Did(enter(ci, n, "shop-ops"))
		tame.Image = "y"
		c.Did(n.Agent.Put(ci, tame, o))
		c.Settle(time.Minute, c.Nodes...)
	})
}

// A job with a schedule keeps its template hash while a run goes on in the earlier version.
func TestClusterTokenAndARunInAnEarlierForm(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		n, j := c.Nodes[0], inProject("shop", "shop-nightly")
		j.Type, j.Schedule, j.Privileged = api.BatchJob, "0 3 1 6 *", true
		c.Submit(n, j)
		c.Did(n.Agent.Restart(t.Context(), j.Name, api.WriteOptions{}))
		c.Says("shop-nightly.0", func(task api.Task) bool { return task.State == api.Running })
		j.Privileged = false
		c.Put(n, j, api.WriteOptions{})
		c.Refused(api.Forbidden, "requires privileged")(enter(deployer(t), n, j.Name))
		c.RemoveJob(n, j.Name)
		c.Settle(time.Minute, n)
	})
}

func TestClusterTokenFeedsNoJobWithMore(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		ci, n := deployer(t), c.Nodes[0]
		cron := inProject("shop", "shop-cron", "shop_scripts")
		cron.Secrets, cron.Privileged = []api.SecretFile{{Secret: "shop_script"}}, true
		c.Did(n.Agent.SetSecret(ci, "shop_script", []byte("date"), api.SecretOptions{}))
		c.Run(10*time.Second, cron)
		c.Refused(api.Forbidden, "job shop-cron requires privileged")(n.Agent.SetSecret(ci, "shop_script", []byte("id"), api.SecretOptions{}))
		c.Refused(api.Forbidden, "which shop-cron mounts")(n.Agent.Submit(ci,
			inProject("shop", "shop-web", "shop_scripts"), api.WriteOptions{}))

		c.Did(n.Agent.SetSecret(ci, "shop_script", []byte("date"), api.SecretOptions{})) // as in a deploy that changes nothing
		c.Did(n.Agent.Put(ci, cron, api.WriteOptions{}))
	})
}

// A token gets no volume that an engine has by itself, whether or not that node answers when the job is stored.
func TestClusterTokenAndVolumesOfAnEngine(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		ci, n, there := deployer(t), c.Nodes[0], c.Nodes[1]
		c.Did(there.Engine.MakeVolume(t.Context(), api.Volume{Source: "shop_old", Options: bindOptions}, 0))
		j := inProject("shop", "shop-web", "shop_old")
		j.Constraints = []string{"node.hostname==" + there.Name}
		c.Refused(api.Forbidden, "created outside orch")(n.Agent.Submit(ci, j, api.WriteOptions{}))
		c.Refused(api.Forbidden, "created outside orch")(n.Agent.Plan(ci, j, true, api.WriteOptions{}))

		there.Stop()
		c.Pass(time.Minute)
		c.Did(n.Agent.Submit(ci, j, api.WriteOptions{}))
		c.Did(n.Agent.Restart(t.Context(), j.Name, api.WriteOptions{})) // so that an admin has written the last version
		since := time.Now()
		there.Start()
		c.Says("shop-web.0", func(task api.Task) bool { return strings.Contains(task.Reason, "exposes host files") })
		c.WantStarts(since, 0, "a task with the volume of the engine")
		c.RemoveJob(n, j.Name)
		c.Settle(time.Minute, c.Nodes...)
	})
}

// The network that a token's job waits for can turn out to be that of the node.
func TestClusterTokenAndALenderThatComesLater(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		n, guest, vpn := c.Nodes[0], inProject("shop", "shop-web"), inProject("shop", "shop-vpn")
		guest.NetworkMode, vpn.HostNamespaces = "job:shop-vpn", []string{"network"}
		c.Did(n.Agent.Submit(deployer(t), guest, api.WriteOptions{}))
		c.Submit(n, vpn)
		c.Says("shop-web.0", func(task api.Task) bool { return strings.Contains(task.Reason, "requires host-namespaces") })
		c.RemoveJob(n, guest.Name)
		c.Settle(time.Minute, n)
		c.Refused(api.Forbidden, "shares its network with shop-vpn")(n.Agent.Submit(deployer(t), guest, api.WriteOptions{}))
	})
}

func TestClusterVolumesAndSecretsNoteTheirProject(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		ci, n, o := deployer(t), c.Nodes[1], api.WriteOptions{}
		for _, project := range []string{"shop_eu", "shop"} {
			j := inProject(project, "db", project+"_db_data")
			j.Secrets = []api.SecretFile{{Secret: project + "_db_key"}}
			c.Did(c.Nodes[0].Agent.SetSecret(t.Context(), project+"_db_key", []byte("x"), api.SecretOptions{}))
			c.Run(time.Minute, j)
			c.RemoveJob(c.Nodes[0], j.Name)
			c.Settle(time.Minute, c.Nodes...)
		}
		refused := c.Refused(api.Forbidden, "belongs to project shop_eu")
		reader := inProject("shop", "shop-web")
		reader.Secrets = []api.SecretFile{{Secret: "shop_eu_db_key"}}
		refused(n.Agent.Submit(ci, reader, o))
		refused(n.Agent.Submit(ci, inProject("shop", "shop-web", "shop_eu_db_data"), o))
		refused(n.Agent.SetSecret(ci, "shop_eu_db_key", []byte("x"), api.SecretOptions{}))
		refused(n.Agent.RemoveVolume(ci, "shop_eu_db_data", ""))
		// as deploy does for services that share it
		c.Did(n.Agent.CreateVolume(t.Context(), api.VolumeCreation{Name: "shop_us_data", Node: string(c.Nodes[0].ID), Project: "shop_us"}))
		c.Refused(api.Forbidden, "belongs to project shop_us")(n.Agent.RemoveVolume(ci, "shop_us_data", ""))
		c.Did(n.Agent.RemoveVolume(t.Context(), "shop_eu_db_data", "")) // now only the secret knows of the project
		refused(n.Agent.RemoveSecret(ci, "shop_eu_db_key"))
		c.Did(n.Agent.RemoveVolume(ci, "shop_db_data", ""))
		c.Did(n.Agent.RemoveSecret(ci, "shop_db_key"))
	})
}

// Whatever requests a token makes, no task that it has made, entered or fed has more than the token allows. The test judges
// by what the engine is asked to start. Jobs of the token run the image "ci", and its secrets have that value.
func TestClusterNoTaskGetsMoreThanItsToken(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
				ci, n, o, random := deployer(t), c.Nodes[0], api.WriteOptions{}, rand.New(rand.NewPCG(seed, 0))
				c.MayGoBack = true
				var mu sync.Mutex // guards started
				started := map[string]runtime.Spec{}
				c.Play(func(s runtime.Spec) fake.Behaviour {
					mu.Lock()
					defer mu.Unlock()
					started[fmt.Sprint(s.Labels.Incarnation, s.Labels.Task())] = s
					if why := tooMuch(s, strongTasks(n, started)); why != "" {
						t.Errorf("task %s %s", s.Labels.Task(), why)
					}
					return fake.Behaviour{}
				})
				c.Did(n.Engine.MakeVolume(t.Context(), api.Volume{Source: "shop_old", Options: bindOptions}, 0))
				c.Did(n.Agent.SetSecret(t.Context(), "shop_script", []byte("admin"), api.SecretOptions{}))
				cron, vpn := inProject("shop", "shop-cron", "shop_scripts"), inProject("shop", "shop-vpn")
				cron.Secrets, cron.Privileged, vpn.HostNamespaces = []api.SecretFile{{Secret: "shop_script"}}, true, []string{"network"}
				c.Run(time.Minute, cron, vpn, inProject("shop_eu", "eu-db", "shop_eu_data"))

				pick := func(words ...string) string { return words[random.IntN(len(words))] }
				names, stored := []string{"shop-cron", "shop-vpn", "shop-a", "shop-b", "shop-c"}, 0
				for range 120 {
					name := pick(names...)
					switch pick("put", "put", "put", "put", "put", "put", "put",
						"secret", "exec", "exec", "restart", "scale", "stop", "remove") {
					case "put":
						j := inProject("shop", name,
							strings.Fields(pick("", "", "", "shop_data", "shop_scripts", "shop_old", "shop_eu_data"))...)
						j.Image, j.NetworkMode, j.Privileged = "ci",
							pick("", "", "", "", "job:shop-vpn", "job:shop-a"), random.IntN(10) == 0
						j.Resources.CPUs = []api.CPUs{10, 10, 20, 64000}[random.IntN(4)]
						if _, err := n.Agent.Put(ci, j, o); err == nil {
							stored++
						}
					case "secret":
						_, _ = n.Agent.SetSecret(ci, "shop_script", []byte("ci"), api.SecretOptions{})
					case "exec":
						if _, err := enter(ci, n, name+".0"); err == nil {
							task, _ := n.Agent.Task(t.Context(), name+".0")
							mu.Lock()
							for _, s := range strongTasks(n, started) {
								if s.Labels.Job == name && s.Labels.Incarnation == task.Life && s.Labels.Slot == 0 {
									t.Errorf("the token has entered task %s, which has %v", s.Labels.Task(), s.Access.Needs())
								}
							}
							mu.Unlock()
						}
					case "restart":
						_, _ = n.Agent.Restart(ci, name, o)
					case "scale":
						_, _ = n.Agent.Scale(ci, name, 1+random.IntN(2), o)
					case "stop":
						if random.IntN(2) == 0 {
							_, _ = n.Agent.Stop(ci, name, o)
						}
					case "remove":
						if random.IntN(4) == 0 {
							_, _ = n.Agent.Remove(ci, name, o)
						}
					}
					time.Sleep(time.Duration(random.IntN(3000)) * time.Millisecond) // in virtual time
				}
				if stored < 3 {
					t.Errorf("the token has stored %d jobs, so this test proves little", stored)
				}
				for _, name := range names {
					_, _ = n.Agent.Remove(t.Context(), name, o) // the token may have done that
					delete(c.Want, name)
				}
				c.Settle(time.Minute, n)
			})
		})
	}
}

// strongTasks returns those of the started tasks that have something of their node, and whose jobs n still has in that incarnation.
func strongTasks(n *peertest.Node, started map[string]runtime.Spec) (out []runtime.Spec) {
	for _, s := range started {
		if j := n.Agent.State().View().Job(s.Labels.Job); j != nil && !j.Removed && j.Incarnation() == s.Labels.Incarnation &&
			len(s.Access.Needs()) > 0 {
			out = append(out, s)
		}
	}
	return out
}

// tooMuch says what a task gets or feeds against the token, or returns "". Strong are the tasks that have something of their node.
func tooMuch(s runtime.Spec, strong []runtime.Spec) string {
	if s.Image != "ci" {
		if len(s.Access.Needs()) > 0 && slices.ContainsFunc(s.Secrets, func(f runtime.SecretFile) bool { return string(f.Value) == "ci" }) {
			return "has something of its node, and a secret of the token"
		}
		return ""
	}
	if needs := s.Access.Needs(); len(needs) > 0 {
		return fmt.Sprint("has ", needs)
	}
	for _, v := range s.Access.Volumes {
		if v.Source == "shop_old" || v.Source == "shop_eu_data" {
			return "mounts " + v.Source
		}
	}
	for _, other := range strong {
		if s.Options.NetworkOf() == other.Labels.Job {
			return "has the network of " + other.Labels.Job
		}
		if len(s.Access.Volumes) > 0 && (api.Job{Volumes: other.Access.Volumes}).Mounts(s.Access.Volumes[0].Source) {
			return "writes to a volume of " + other.Labels.Job
		}
	}
	return ""
}

// A token takes no port from another project, and nobody takes one of orch itself.
func TestClusterPortsOfOthers(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 1, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		n, o := c.Nodes[0], api.WriteOptions{}
		n.Configure = func(cfg *peer.Config) { cfg.APIPorts = []int{7070} }
		c.Restart(n)
		c.Settle(time.Minute, n)
		with := func(j api.Job, port int, mode string) api.Job {
			j.Ports = []api.Port{{Target: 80, Published: port, Mode: mode, HostIP: "127.0.0.1"}}
			return j
		}
		web := inProject("shop", "shop-web")
		c.Run(time.Minute, web, with(inProject("ledger", "ledger-api"), 8443, api.PortIngress))
		c.Refused(api.PortTaken, "already in use by ledger-api")(n.Agent.Put(deployer(t), with(web, 8443, api.PortIngress), o))
		for _, port := range []int{7070, memnet.GossipPort, memnet.PeerPort} {
			c.Refused(api.PortTaken, "reserved for orch")(n.Agent.Put(t.Context(), with(web, port, api.PortIngress), o))
			c.Refused(api.PortTaken, "reserved for orch")(n.Agent.Put(deployer(t), with(web, port, api.PortIngress), o))
			c.Refused(api.PortTaken, "reserved for orch")(n.Agent.Put(t.Context(), with(web, port, "host"), o))
			outside := with(web, port, "host")
			outside.Ports[0].HostIP = "192.0.2.1"
			c.Refused(api.Forbidden, "reserved for orch")(n.Agent.Put(deployer(t), outside, o))
		}
	})
}
