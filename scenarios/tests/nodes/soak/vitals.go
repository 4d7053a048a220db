package soak

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

// vitals are the resources that an agent uses.
type vitals struct {
	memory     int64 // resident bytes
	files      int   // open ones
	goroutines int
}

func (v vitals) String() string {
	return fmt.Sprintf("%.1f MB, %d files, %d goroutines", float64(v.memory)/1e6, v.files, v.goroutines)
}

// How much more an agent may use at the end than any agent did at the beginning. The runtime
// returns memory late, and connections come and go.
const (
	moreMemory     = 40 << 20
	moreFiles      = 20
	moreGoroutines = 60
)

// grown describes v if it is too much for an agent that began with base; otherwise it is "".
func (v vitals) grown(base vitals) string {
	if v.memory > base.memory+moreMemory || v.files > base.files+moreFiles || v.goroutines > base.goroutines+moreGoroutines {
		return fmt.Sprintf("%s, and at the beginning at most %s", v, base)
	}
	return ""
}

// max returns the larger value of each.
func (v vitals) max(o vitals) vitals {
	return vitals{max(v.memory, o.memory), max(v.files, o.files), max(v.goroutines, o.goroutines)}
}

// vitalsOf returns the vitals of all living nodes, by the name of the node.
func vitalsOf(ctx context.Context, lab *lab.Lab) (map[string]vitals, error) {
	nodes := lab.Alive()
	each := make([]vitals, len(nodes))
	g, ctx := errgroup.WithContext(ctx)
	for i, n := range nodes {
		g.Go(func() (err error) {
			each[i], err = readVitals(ctx, n)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	all := map[string]vitals{}
	for i, n := range nodes {
		all[n.Name] = each[i]
	}
	return all, nil
}

func readVitals(ctx context.Context, n *lab.Node) (v vitals, err error) {
	metrics, err := metricsOf(ctx, n)
	if err != nil {
		return v, err
	}
	v.goroutines, v.memory = int(metrics["go_goroutines"]), int64(metrics["process_resident_memory_bytes"])
	files, err := os.ReadDir(filepath.Join("/proc", strconv.Itoa(n.PID()), "fd"))
	if err != nil {
		return v, fmt.Errorf("files of %s: %w", n.Name, err)
	}
	v.files = len(files)
	return v, nil
}

// metricsOf returns a node's metrics by name. Those that differ only in their labels are added up.
func metricsOf(ctx context.Context, n *lab.Node) (map[string]float64, error) {
	text, err := n.Raw(ctx, "/metrics")
	if err != nil {
		return nil, fmt.Errorf("metrics of %s: %w", n.Name, err)
	}
	sums := map[string]float64{}
	for lines := bufio.NewScanner(bytes.NewReader(text)); lines.Scan(); {
		line := lines.Text()
		series, number, found := strings.CutLast(line, " ")
		if !found || line[0] == '#' {
			continue
		}
		name, _, _ := strings.Cut(series, "{")
		if value, err := strconv.ParseFloat(number, 64); err == nil {
			sums[name] += value
		}
	}
	return sums, nil
}
