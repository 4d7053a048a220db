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

// AllGPUs is the value of GPUs.Count that requests all of a node's GPUs.
const AllGPUs = -1

// GPUs selects the GPUs that a task uses on its node, like docker run --gpus. As in Docker, several tasks can share a GPU.
type GPUs struct {
	Count  int      `json:"count,omitempty"`  // the number of GPUs, starting with the node's first; -1 means all
	IDs    []string `json:"ids,omitempty"`    // specific GPUs, instead of Count: zero-based indexes or the driver's device IDs
	Driver string   `json:"driver,omitempty"` // the GPU driver, such as "nvidia"; if empty, the container engine selects one
	// Capabilities lists the driver capabilities to enable, such as "compute". If it is empty, the driver's defaults apply.
	Capabilities []string          `json:"capabilities,omitempty"`
	Options      map[string]string `json:"options,omitempty"` // GPU driver options
}

// ParseGPUs parses a value of docker run --gpus: "all", "2", "device=0" or, with inner quotes, `"device=0,2"`. The values "" and "0"
// request no GPU.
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

// namesOtherDevices reports whether g names a Container Device Interface device (VENDOR/CLASS=NAME) whose class is not gpu. Such a device
// can expose anything on the host. Drivers join IDs with commas, so a single entry can contain several IDs.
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

// minCount returns the minimum number of GPUs that a node needs to satisfy g.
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

// shortage returns the reason why a node with the given number of GPUs cannot satisfy g, or "" if the node has enough.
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

// maxGPUs is the maximum number of GPUs on a node.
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

// ValidGPUs returns an error if n is not a valid number of GPUs for a node.
func ValidGPUs(n int) error {
	if n < 0 || n > maxGPUs {
		return fmt.Errorf("the number of GPUs must be from 0 to %d", maxGPUs)
	}
	return nil
}
