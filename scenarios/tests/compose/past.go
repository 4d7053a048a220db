package compose

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
)

// A past is what the machines hold before a project's first command, and where commands run.
type past struct {
	volumes   []string // the keys of the named volumes that Docker Compose has already filled
	node      int      // the index of the node that has them: 0 or 1, which allow host mounts
	hasStale  bool     // the other of these two nodes has older volumes with the same names
	stillRuns string   // the service whose old container was not stopped, or ""
	remote    bool     // the user works on a computer that is not a node
}

// generatePast draws from its own sequence, so that the past does not change the steps of a seed.
func generatePast(seed uint64, p project) past {
	d := dice{rand.New(rand.NewPCG(seed, 1))}

	// From another computer, writable host paths need a node directory.
	canBeRemote := p.nodeDir || len(p.sources(sharedBind, stateFile, configFile)) == 0
	before := past{remote: canBeRemote && d.chance(70)}

	writers := p.where(func(s service) bool { return s.has(named) && !s.oneTime && s.name != helperName })
	if len(writers) == 0 || d.chance(20) {
		return before
	}

	before.volumes = p.sources(named)
	before.hasStale = d.chance(50)
	if !p.isTiedToFirstNode() {
		before.node = 1
	}
	if d.chance(50) {
		before.stillRuns = pick(d, writers...).name
	}
	return before
}

// isTiedToFirstNode reports whether a service has other data there: a host path or an external volume.
func (p project) isTiedToFirstNode() bool {
	return len(p.sources(sharedBind, stateFile, external)) > 0
}

// playPast fills the volumes on both sides, and takes the steps that orch asks of a user who
// brings them. The following steps show whether the services have found this data.
func (g *game) playPast(ctx context.Context, p project) error {
	fmt.Fprintf(&g.report.text, "past: %+v\n", g.past)
	if len(g.past.volumes) == 0 {
		return nil
	}

	err := errors.Join(
		g.fillVolumes(ctx, g.docker.machines[0], p, "earlier"),
		g.fillVolumes(ctx, g.orch.machines[g.past.node], p, "earlier"),
		g.orch.writeFiles(p, map[string]string{"compose.yaml": p.yaml()}))
	if err == nil && g.past.hasStale {
		err = g.chooseAmongVolumes(ctx, p)
	}
	if err == nil && g.past.stillRuns != "" {
		err = g.startBesideOldContainer(ctx, p)
	}
	return err
}

// fillVolumes creates the volumes of the past as Docker Compose does, and writes a mark to each.
func (g *game) fillVolumes(ctx context.Context, m Machine, p project, mark string) error {
	for _, key := range g.past.volumes {
		name := p.volumeName(key)
		labels := fmt.Sprintf("--label com.docker.compose.project=%s --label com.docker.compose.volume=%s", p.name, key)
		create := fmt.Sprintf("docker volume create %s %s", labels, name)
		write := fmt.Sprintf("docker run --rm --pull never --network none -v %s:%s %s visit %s %[2]s", name, dataPath, plainImage, mark)
		if err := m.runAll(ctx, "/", create, write); err != nil {
			return err
		}
	}
	return nil
}

// chooseAmongVolumes puts older volumes on a second node, and chooses the current ones.
func (g *game) chooseAmongVolumes(ctx context.Context, p project) error {
	current, stale := g.orch.machines[g.past.node], g.orch.machines[1-g.past.node]
	if err := g.fillVolumes(ctx, stale, p, "stale"); err != nil {
		return err
	}

	r, err := g.orch.command(ctx, p.dir(), "deploy --dry-run")
	if err != nil {
		return err
	}
	if r.code != exitWaiting && !p.isTiedToFirstNode() {
		return fmt.Errorf("a dry run with volumes on two nodes: got exit code %d, want %d:\n%s", r.code, exitWaiting, r.output)
	}

	for _, key := range g.past.volumes {
		choose := fmt.Sprintf("orch volume create %s --node %s", p.volumeName(key), current.Name)
		if err := g.orch.client.runAll(ctx, "/", choose); err != nil {
			return err
		}
	}
	return nil
}

// startBesideOldContainer checks that a service does not start while its old container runs.
func (g *game) startBesideOldContainer(ctx context.Context, p project) error {
	node, s := g.orch.machines[g.past.node], p.service(g.past.stillRuns)
	volume := s.mounts[slices.IndexFunc(s.mounts, func(m mount) bool { return m.kind == named })]
	volume.source = p.volumeName(volume.source)
	name := p.name + "-old"
	start := fmt.Sprintf("docker run -d --name %s --pull never --network none -v %s %s", name, volume, s.image)
	if err := node.runAll(ctx, "/", start); err != nil {
		return err
	}

	r, upErr := g.orch.command(ctx, p.dir(), "compose up -d --no-deps --wait-timeout 10 "+s.name)
	instances, listErr := g.orch.instances(ctx, p)
	downErr := g.orch.client.runAll(ctx, p.dir(), "orch compose down")
	removeErr := node.runAll(ctx, "/", "docker rm --force --volumes "+name)
	if err := errors.Join(upErr, listErr, downErr, removeErr); err != nil {
		return err
	}

	if r.code != exitWaiting || len(instances) > 0 {
		return fmt.Errorf("up beside the old container: got exit code %d and %d containers, want %d and none:\n%s",
			r.code, len(instances), exitWaiting, r.output)
	}
	return nil
}

// removePast removes the volumes of the past that Docker Compose has deleted. With orch, down -v
// keeps a volume that was there first, so its removal by name must succeed.
func (g *game) removePast(ctx context.Context, p project, docker observation) error {
	var remaining []string
	for _, key := range g.past.volumes {
		name := p.volumeName(key)
		if slices.Contains(docker.volumes, name) {
			remaining = append(remaining, key)
			continue
		}

		if err := g.orch.client.runAll(ctx, "/", "orch volume rm "+name); err != nil {
			return err
		}

		// orch leaves the deletion of a volume that it did not create to Docker.
		for _, m := range g.orch.machines[:2] {
			if err := m.awaitUnused(ctx, name); err != nil {
				return err
			}
			if err := m.runAll(ctx, "/", "docker volume rm --force "+name); err != nil {
				return err
			}
		}
	}

	g.past.volumes = remaining
	return nil
}
