package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
)

// checkWrites asks the cluster for a dry run of the jobs that it might refuse, so that deploy does not fail after it has changed
// some services. It fails if a job changes the driver or options of an existing volume, asks for a port or a domain that is taken, or
// needs more rights than the token has.
func (d *command) checkWrites(ctx context.Context, c cli.Client) error {
	special := func(v api.Volume) bool { return v.Named() && (v.Driver != "" || len(v.Options) > 0) }
	limited := notAdmin(ctx, c)
	for _, s := range d.plan.Services {
		old := d.jobs[s.Job.Name]
		gains := slices.ContainsFunc(s.Job.Ports, func(p api.Port) bool { return p.Ingress() && !old.HasIngress(p.Published) })
		gains = gains || !slices.Equal(s.Job.Spec().Domains, old.Domains)
		gains = gains || len(s.Job.PostStart)+len(s.Job.PreStop) > 0 && old.Format() < api.FormatFive
		gains = gains || s.Job.Priority != 0 && old.Priority == 0
		if !limited && !gains && !slices.ContainsFunc(slices.Concat(s.Job.Volumes, old.Volumes), special) {
			continue
		}
		if err := d.checkWrite(ctx, c, s.Job); err != nil {
			return fmt.Errorf("cannot deploy %s, and nothing was changed: %w", s.Job.Name, err)
		}
	}
	return nil
}

func (d *command) checkWrite(ctx context.Context, c cli.Client, job api.Job) error {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	_, err := d.ports.plan(ctx, c, job, d.options(job))
	if slices.Contains([]api.Code{api.VolumeDiffers, api.PortTaken, api.Forbidden, api.NewerRelease}, api.CodeOf(err)) ||
		len(job.Domains) > 0 && refusesDomains(job, err) {
		return err
	}
	return d.checkPasswords(ctx, c, job) // any other error is reported when the job is written
}

// refusesDomains reports whether err, of a dry run of job, is about its domains. Other secrets than certificates may be missing still,
// since deploy makes them later.
func refusesDomains(job api.Job, err error) bool {
	switch api.CodeOf(err) {
	case api.DomainTaken, api.BadRequest, api.Invalid:
		return true
	case api.SecretNotFound:
		return len(job.Secrets) == 0
	}
	return false
}

// notAdmin reports whether the token of c has a role below admin.
func notAdmin(ctx context.Context, c cli.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	_, err := c.Tokens(ctx) // only admins may list them
	return api.CodeOf(err) == api.Forbidden
}

// checkExternalSecrets fails if the deploy would wait for a service that mounts a secret which the cluster lacks. Otherwise the secret can
// be created later, so it only warns.
func (d *command) checkExternalSecrets(ctx context.Context, c cli.Client) error {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()

	for _, name := range slices.Sorted(maps.Keys(d.plan.External)) {
		users := slices.DeleteFunc(d.plan.Jobs(), func(j api.Job) bool { return !j.UsesSecret(name) })
		if _, err := c.Secret(ctx, name); api.CodeOf(err) != api.SecretNotFound || len(users) == 0 {
			continue
		}

		missing := d.plan.External[name]
		missing.Text = fmt.Sprintf("the external secret %q does not exist", name)
		if d.detach || !slices.ContainsFunc(users, startsAtOnce) {
			d.say("warning: %s. Tasks wait until you create it: orch secret create %s FILE", missing, name)
			continue
		}
		return api.Errorf(api.SecretNotFound, "cannot deploy %s, and nothing was changed: %s", d.plan.Project, missing).
			WithHint("check the name with orch secret ls, or create it: orch secret create %s FILE", name)
	}
	return nil
}

// startsAtOnce reports whether job gets tasks as soon as it is written.
func startsAtOnce(job api.Job) bool {
	return job.Schedule == "" && (job.Replicas > 0 || job.Type == api.GlobalJob)
}

// warnOfMisfits warns of the services that no node could run even if it were empty. A suitable node may be about to join, so the deploy
// continues.
func (d *command) warnOfMisfits(ctx context.Context, c cli.Client) error {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot list nodes: %w", err)
	}

	for _, s := range d.plan.Services {
		allowed := slices.DeleteFunc(slices.Clone(nodes), func(n api.Node) bool { return s.Job.Misfit(n.Traits()) != "" })
		switch {
		case !startsAtOnce(s.Job) || len(nodes) == 0:
		case len(allowed) == 0:
			d.say("warning: %s cannot start: no node meets its constraints (%s: %s)", s.Name, nodes[0].Name, s.Job.Misfit(nodes[0].Traits()))
		case !slices.ContainsFunc(allowed, func(n api.Node) bool { return s.Job.Resources.Fits(n.Capacity) }):
			d.say("warning: %s cannot start: it reserves more CPUs or memory than any suitable node has", s.Name)
		}
	}
	return nil
}

// warnOfMissingImages warns of new images that must not be pulled, that the deploy does not provide, and that no node has.
func (d *command) warnOfMissingImages(ctx context.Context, c cli.Client) {
	builders := slices.Concat(d.plan.Services, d.plan.Builders)
	unsure := slices.DeleteFunc(slices.Clone(d.plan.Services), func(s compose.Service) bool {
		isBuilt := slices.ContainsFunc(builders, func(b compose.Service) bool { return b.Build != nil && b.Job.Image == s.Job.Image })
		return s.Job.Pull != "never" || isBuilt || s.Job.Image == d.storedService(s).Image
	})
	lister, err := cli.As[api.ImageLister](c)
	if err != nil || len(unsure) == 0 || len(d.prebuilt) > 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	list, err := lister.ListImages(ctx)
	if err != nil || len(list.Missing) > 0 { // then the image may be anywhere
		return
	}

	for _, s := range unsure {
		name, err := reference.ParseDockerRef(s.Job.Image)
		tagged, isTag := name.(reference.NamedTagged)
		if err != nil || !isTag || strings.HasPrefix(s.Job.Image, "sha256:") {
			continue
		}
		matches := func(i api.NodeImage) bool {
			return i.Repository == reference.FamiliarName(tagged) && i.Tag == tagged.Tag()
		}
		if !slices.ContainsFunc(list.Images, matches) {
			d.say("warning: %s cannot start: no node has the image %s, and its pull policy is never", s.Name, s.Job.Image)
		}
	}
}
