package api

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// AllGPUs as GPUs.Count stands for all that the node has.
const AllGPUs = -1

// GPUs are those of its node that a task uses, as with docker run --gpus. As there, several tasks can use the same GPU
// at the same time.
type GPUs struct {
	Count  int      `json:"count,omitempty"`  // how many, the first ones; -1 is all
	IDs    []string `json:"ids,omitempty"`    // which ones, in place of Count: numbers from 0, or ids of the driver
	Driver string   `json:"driver,omitempty"` // such as "nvidia"; "" is the one that the node's engine finds
	// Capabilities say what the GPU driver gives the task, such as "compute". Without any, it gives its usual ones.
	Capabilities []string          `json:"capabilities,omitempty"`
	Options      map[string]string `json:"options,omitempty"` // for the driver
}

// ParseGPUs reads a value of docker run --gpus: "all", "2", "device=0" or, with quotes inside, `"device=0,2"`. The values ""
// and "0" ask for no GPU.
func ParseGPUs(s string) (GPUs, error) {
	fields, err := csv.NewReader(strings.NewReader(s)).Read()
	if s == "" {
		return GPUs{}, nil
	}
	if err != nil {
		return GPUs{}, fmt.Errorf("%.80q: expected all, a number or device=ID; multiple IDs need inner quotes: '\"device=0,2\"'", s)
	}
	g, counted := GPUs{}, false
	for _, field := range fields {
		key, value, named := strings.Cut(field, "=")
		if !named {
			key, value = "count", field
		}
		switch key {
		case "count":
			counted = true
			g.Count = AllGPUs
			if value != "all" {
				g.Count, err = strconv.Atoi(value)
				if err != nil || g.Count < AllGPUs {
					return g, fmt.Errorf("invalid GPU count %.80q: expected all, a number or device=ID", value)
				}
			}
		case "device":
			g.IDs = strings.Split(value, ",")
		case "driver":
			g.Driver = value
		case "capabilities":
			g.Capabilities = strings.Split(value, ",")
		default:
			return g, fmt.Errorf("%.40q must be one of count, device, driver, capabilities", key)
		}
	}
	if counted && len(g.IDs) > 0 {
		return g, errors.New("give a number of GPUs or their ids, not both")
	}
	if !counted && len(g.IDs) == 0 {
		g.Count = 1
	}
	return g.spec(), nil
}

// IsZero reports whether a task uses no GPU.
func (g GPUs) IsZero() bool { return g.Count == 0 && len(g.IDs) == 0 }

// namesOtherDevices reports whether g names a device of the Container Device Interface, VENDOR/CLASS=NAME, whose class is not gpu.
// Such a device can be anything of the node. Drivers join ids with commas, so one id can hide several.
func (g GPUs) namesOtherDevices() bool {
	return slices.ContainsFunc(strings.Split(strings.Join(g.IDs, ","), ","), func(id string) bool {
		kind, _, named := strings.Cut(id, "=")
		_, class, _ := strings.Cut(kind, "/")
		return named && class != "gpu"
	})
}

// spec returns g in its canonical form: its capabilities are sorted and without "gpu", and it is zero if it asks for no GPU.
func (g GPUs) spec() GPUs {
	if g.IsZero() {
		return GPUs{}
	}
	g.IDs = append([]string(nil), g.IDs...)
	g.Capabilities = slices.DeleteFunc(append([]string(nil), g.Capabilities...), func(c string) bool { return c == "gpu" || c == "" })
	slices.Sort(g.Capabilities)
	g.Options = maps.Clone(g.Options)
	if len(g.Options) == 0 {
		g.Options = nil
	}
	return g
}

// minCount returns how many GPUs a node must have to give a task those that g asks for.
func (g GPUs) minCount() int {
	if len(g.IDs) == 0 {
		return cmp.Or(max(g.Count, 0), 1)
	}
	least := len(g.IDs)
	for _, id := range g.IDs {
		if n, err := strconv.Atoi(id); err == nil {
			least = max(least, n+1)
		}
	}
	return least
}

// shortage says why a node with has GPUs cannot run a task that asks for g. It returns "" if the node has enough.
func (g GPUs) shortage(has int) string {
	need := g.minCount()
	switch {
	case g.IsZero() || has >= need:
		return ""
	case has == 0:
		return "has no GPU for containers"
	case has == 1:
		return fmt.Sprintf("has 1 GPU for containers, and the job needs %d", need)
	default:
		return fmt.Sprintf("has %d GPUs for containers, and the job needs %d", has, need)
	}
}

// maxGPUs is how many GPUs a node can have.
const maxGPUs = 1024

func (g GPUs) validate(bad *fieldErrors) {
	if g.Count < AllGPUs || g.Count > maxGPUs || len(g.IDs) > maxGPUs {
		bad.add("gpus", "must be from 1 to %d GPUs, or -1 for all", maxGPUs)
	}
	if g.Count != 0 && len(g.IDs) > 0 {
		bad.add("gpus/ids", "give a count or ids, not both")
	}
	words := slices.Concat(g.IDs, g.Capabilities, slices.Collect(maps.Keys(g.Options)))
	for _, word := range append(words, cmp.Or(g.Driver, "any")) {
		if !groupName.MatchString(word) {
			bad.add("gpus", "%.80q is not a valid GPU ID, driver, capability or option", word)
		}
	}
}

// ValidGPUs returns an error if no node can have so many GPUs.
func ValidGPUs(n int) error {
	if n < 0 || n > maxGPUs {
		return fmt.Errorf("the number of GPUs must be from 0 to %d", maxGPUs)
	}
	return nil
}
