package live

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// labConfig returns the configuration of the lab for one run of a case.
func labConfig(cfg Config, c experiment.Case) lab.Config {
	setup := lab.Config{
		Binary: cfg.Binary, Dir: cfg.Dir, Driver: cfg.Driver, Network: cfg.Network, Uplinks: true, Profile: c.Profile, Log: cfg.Log,
		VolumePrefix: fmt.Sprintf("lab-%08x-", rand.Uint32()), // not from the seed, which experiments share
		Weights:      c.Weights,
	}
	if c.NAT {
		setup.Places = lab.Places(c.Nodes)
	}
	if allow := c.Allow(); len(allow) > 0 {
		setup.Env = []string{"ORCH_ALLOW=" + strings.Join(allow, ",")}
	}

	// These flags come after the lab's own, and so replace its one size for all nodes.
	flags := map[string][]string{}
	for _, m := range c.Machines() {
		flags[m.Name] = []string{"--cpus", m.Size.CPUs.String(), "--memory", strconv.FormatInt(int64(m.Size.Memory), 10)}
		for key, value := range m.Labels {
			flags[m.Name] = append(flags[m.Name], "--label", key+"="+value)
		}
	}
	setup.Flags = func(node string) []string { return flags[node] }
	return setup
}
