package rig

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// AwaitStats waits until orch stats at the node n shows one task for name, of which ok is true.
func AwaitStats(ctx context.Context, t *testing.T, l *lab.Lab, n *lab.Node, name string, ok func(api.TaskStats) bool) {
	t.Helper()
	Eventually(ctx, t, "orch stats shows what "+name+" uses", EngineTime, func(ctx context.Context) error {
		out, err := l.Orch(ctx, "stats", "--api", n.APIAddr(), "-o", "json", name)
		var got []api.TaskStats
		if err == nil && (json.Unmarshal([]byte(out.Stdout), &got) != nil || len(got) != 1 || !ok(got[0])) {
			err = fmt.Errorf("it says %s%s", out.Stdout, out.Stderr)
		}
		return err
	})
}

// Scrape reads the list of targets at the node n, and returns what the target of that instance has, as Prometheus would.
func Scrape(ctx context.Context, n *lab.Node, instance string) (string, error) {
	body, err := n.Raw(ctx, "/v1/metrics/targets")
	if err != nil {
		return "", err
	}
	var targets []struct{ Labels map[string]string }
	if err := json.Unmarshal(body, &targets); err != nil {
		return "", err
	}
	for _, target := range targets {
		if target.Labels["instance"] == instance {
			text, err := n.Raw(ctx, target.Labels["__metrics_path__"])
			return string(text), err
		}
	}
	return "", errors.New("there is no target " + instance)
}

// AwaitSeries waits until a target has a series that matches the pattern, with at least that value.
func AwaitSeries(ctx context.Context, t *testing.T, n *lab.Node, instance, pattern string, least float64) {
	t.Helper()
	line := regexp.MustCompile(`(?m)^` + pattern + ` (\S+)$`)
	Eventually(ctx, t, fmt.Sprintf("%s has %s of at least %v", instance, pattern, least), EngineTime, func(ctx context.Context) error {
		text, err := Scrape(ctx, n, instance)
		if err != nil {
			return err
		}
		m := line.FindStringSubmatch(text)
		if m == nil {
			return errors.New("it has no such series")
		}
		if value, err := strconv.ParseFloat(m[1], 64); err != nil || value < least {
			return errors.New("it has " + m[0])
		}
		return nil
	})
}
