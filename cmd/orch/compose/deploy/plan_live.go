package deploy

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/check"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
)

// This file checks the mounts of a host's live files, see [compose.Service.NewLive]. The user may expect a copy of them, which needs
// nothing of a node.

// readSite returns from where the project is deployed, or nil if no mount can depend on that. With an inherited node directory, the next
// plan may have more copies than the present one.
func (pf *projectFiles) readSite(ctx context.Context, c console.Client) (*compose.Site, error) {
	dependsOnSite := func(s compose.Service) bool { return slices.ContainsFunc(s.Copies, compose.Copy.MayBeLive) }
	if !pf.plan.hasNodeDir() && !slices.ContainsFunc(pf.plan.Services, dependsOnSite) {
		return nil, nil
	}

	if err := pf.site.findConnectedNode(ctx, c); err != nil {
		return nil, err
	}
	dir, err := filepath.EvalSymlinks(pf.plan.dir)
	if err != nil {
		return nil, err
	}
	return &compose.Site{IsRemote: pf.site.remote, Checkout: checkoutOf(dir)}, nil
}

// whyLive returns a sentence for each new live mount of the services, to append to a message.
func whyLive(services ...compose.Service) string {
	var sentences []string
	for _, s := range services {
		for _, file := range s.NewLive {
			sentences = append(sentences, ". "+file.WhyLive())
		}
	}
	return strings.Join(sortedUnique(sentences), "")
}

// checkLiveMounts fails unless each node that will run a service has the files of its new live mounts, and may mount them.
func (dc *dataChecker) checkLiveMounts(ctx context.Context, c console.Client) error {
	for _, s := range dc.plan.Services {
		if len(s.NewLive) == 0 {
			continue
		}
		nodes, err := dc.nodesOf(ctx, c, s)
		if err != nil {
			return fmt.Errorf("cannot determine where %s will run: %w", s.Name, err)
		}

		for _, file := range s.NewLive {
			for _, node := range nodes {
				if err := dc.checkLiveMount(ctx, c, s, file, node); err != nil {
					return fmt.Errorf("cannot deploy %s (nothing was changed): %s; %w", s.Name, file.WhyLive(), err)
				}
			}
			if s.StepOf == "" && file.IsIn(dc.plan.storedService(s)) {
				dc.report.Notef("%s no longer gets a copy: %s", s.Name, file.WhyLive())
			}
		}
	}
	return nil
}

// nodesOf returns the nodes on which a service with bind mounts will run.
func (dc *dataChecker) nodesOf(ctx context.Context, c console.Client, s compose.Service) ([]api.Node, error) {
	if s.Job.Type == api.GlobalJob {
		nodes, err := c.Nodes(ctx)
		return filter(nodes, func(node api.Node) bool { return check.IsAlive(node) && meetsConstraints(node, s.Job) }), err
	}

	id, name, err := dc.plan.dataNode(ctx, c, &s)
	return []api.Node{{ID: cmp.Or(id, dc.site.host.ID), Name: cmp.Or(name, dc.site.host.Name)}}, err
}

// checkLiveMount fails if the node or the token does not allow the mount of a file, or if the node lacks what this machine has there.
func (dc *dataChecker) checkLiveMount(ctx context.Context, c console.Client, s compose.Service, file compose.Copy, node api.Node) error {
	found, err := inspectPath(ctx, c, api.PathRequest{Node: string(node.ID), Path: file.Path})
	if api.CodeOf(err) == api.Forbidden {
		return api.Errorf(api.Forbidden, "that requires the permission %s, but %v", api.AllowHostMounts, err).
			WithHint("allow %s for the node and the token; or, %s", api.AllowHostMounts, compose.HintCopy)
	}
	if err != nil {
		return fmt.Errorf("cannot inspect it on node %s: %w", node.Name, err)
	}

	isThisFile := !dc.site.remote && node.ID == dc.site.connected.ID && file.Path == file.Source()
	if isThisFile {
		return nil
	}

	willBeCreated := found == api.PathMissing && slices.Contains(s.Dirs, file.Path)
	if !file.IsDir() || found != api.PathEmpty && !willBeCreated {
		return checkSameKind(file, found, node.Name)
	}
	if file.IsEmpty || dc.opts.WithoutData {
		return nil
	}
	return preview.OtherData(fmt.Sprintf("node %s has no files in %s", node.Name, file.Path), "copy the directory to the node")
}

// checkSameKind fails unless a node has found a file for a local file, or a directory for a local directory, or cannot tell.
func checkSameKind(file compose.Copy, found api.PathContent, node string) error {
	const hint = "copy it to the node; or, " + compose.HintCopy
	switch {
	case found == api.PathUnknown:
	case found == api.PathMissing:
		return api.Errorf(api.Invalid, "node %s does not have %s", node, file.Path).WithHint(hint)
	case file.IsDir() && found == api.PathFile:
		return api.Errorf(api.Invalid, "on node %s, %s is not a directory", node, file.Path).WithHint(hint)
	case !file.IsDir() && found != api.PathFile:
		return api.Errorf(api.Invalid, "on node %s, %s is not a file", node, file.Path).WithHint(hint)
	}
	return nil
}
