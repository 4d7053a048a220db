package requests

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/state"
)

// Secrets lists the secrets, see api.Service.
func (rq *Requests) Secrets(ctx context.Context) ([]api.Secret, error) { return rq.secrets(ctx, "") }

// Secret returns one secret without its value, see api.Service.
func (rq *Requests) Secret(ctx context.Context, name string) (api.Secret, error) {
	if err := api.CheckSecretName(name); err != nil {
		return api.Secret{}, api.Errorf(api.SecretNotFound, "%s", err)
	}
	all, err := rq.secrets(ctx, name)
	if err != nil {
		return api.Secret{}, err
	}
	return all[0], nil
}

func (rq *Requests) secrets(ctx context.Context, name string) ([]api.Secret, error) {
	if err := rq.Ready(ctx); err != nil {
		return nil, err
	}
	return status.Secrets(rq.state.View(), name)
}

// SetSecret gives a secret a value, see api.Service.
func (rq *Requests) SetSecret(ctx context.Context, name string, value []byte, o api.SecretOptions) (api.WrittenSecret, error) {
	if err := cmp.Or(api.CheckSecretWrite(name, value), rq.checkValue(ctx, name, value)); err != nil {
		return api.WrittenSecret{}, err
	}

	lock, err := rq.state.LockTopic(ctx, record.SecretTopic(name, ""))
	if err != nil {
		return api.WrittenSecret{}, err
	}
	refusal := rq.state.May(ctx, (*rights.Cluster).CheckSetSecret, name)
	var restarts []string
	written, err := rq.state.WriteLocked(ctx, lock, "secret "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		e, sealed := c.Editor(), rq.seal(c, name, value)
		write := e.SetSecret
		if o.CreateOnly {
			write = e.CreateSecret
		}

		r, err := write(name, sealed, now)
		if r != nil && refusal != nil { // the same value again feeds nobody, and each deploy sends it
			return nil, refusal
		}
		if r != nil {
			restarts = e.JobsRestartedBy(name, sealed.Version)
		}
		return state.AsList(r, err)
	})
	if err != nil {
		return api.WrittenSecret{}, err
	}

	// A client that was warned sends the value again to learn whether it is safe by now.
	if len(written) == 0 {
		rq.state.ReportDisks(ctx, record.SecretKey(name))
	}
	secret, err := rq.Secret(ctx, name)
	return api.WrittenSecret{Secret: secret, Restarts: restarts}, err
}

// SendValue stores a value that a project deploys, see api.Service.
func (rq *Requests) SendValue(ctx context.Context, name string, value []byte, o api.ValueOptions) (api.DeployedValue, error) {
	if err := cmp.Or(checkSender(api.CallerOf(ctx), o.Project, name), rq.checkValue(ctx, name, value)); err != nil {
		return api.DeployedValue{}, err
	}

	lock, err := rq.state.LockTopic(ctx, record.SecretTopic(name, o.Project))
	if err != nil {
		return api.DeployedValue{}, err
	}
	refusal := rq.state.May(ctx, (*rights.Cluster).CheckSetSecret, name)
	key := record.DeployedKey{Project: o.Project, Secret: name}
	_, err = rq.state.WriteLocked(ctx, lock, "secret "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		e, sealed := c.Editor(), rq.seal(c, name, value)
		key.Version = sealed.Version
		isCurrent := key.Version == e.Index.Secret(name).Version()
		recs, err := e.SendValue(o.Project, name, sealed, now)
		switch {
		case len(recs) > 0 && !isCurrent && refusal != nil:
			return nil, refusal
		case !o.DryRun:
			return recs, err
		case !isCurrent && e.Index.EffectiveDeployedValue(key) == nil:
			key.Version = api.UnsentVersion
		}
		return nil, err
	})
	if err != nil {
		return api.DeployedValue{}, err
	}
	return api.DeployedValue{Project: key.Project, Version: key.Version}, nil
}

// checkSender returns an error unless who may deploy for that project, and its jobs can mount a secret of that name.
func checkSender(who api.Token, project, name string) error {
	switch {
	case !api.ValidProjectName(project):
		return api.Errorf(api.Invalid, "invalid project name %.80q", project)
	case !api.ValidSecretName(name):
		return cmp.Or[error](api.CheckSecretName(name), api.Errorf(api.Invalid, "%.80q is a registry login, which jobs cannot mount", name))
	case who.Role != api.AdminRole && !slices.Contains(who.Projects, project):
		return who.Refuse("deploys of project " + project)
	}
	return nil
}

// checkValue returns an error if the named secret cannot have that value, or does not belong to the caller.
func (rq *Requests) checkValue(ctx context.Context, name string, value []byte) error {
	if err := api.CheckSecret(name, value); err != nil {
		return err
	}
	if err := rq.state.May(ctx, (*rights.Cluster).CheckSecretOwner, name); err != nil {
		return err
	}
	return rq.parts.Network.CheckSecret(name, value)
}

// seal encrypts a value of the named secret. One that is stored already keeps its version, which may come from an earlier secret of the
// cluster.
func (rq *Requests) seal(c *core.Core, name string, value []byte) record.SealedValue {
	sealed := rq.cfg.Secret.Seal(name, value)
	for _, old := range c.Table.SealedValues(name) {
		if old.Size != len(value) {
			continue
		}
		if v, err := rq.state.Unseal(name, old); err == nil && bytes.Equal(v, value) {
			sealed.Version = old.Version
			break
		}
	}
	return sealed
}

// RemoveSecret removes a secret that no job uses, see api.Service.
func (rq *Requests) RemoveSecret(ctx context.Context, name string) (api.Secret, error) {
	if err := api.CheckSecretName(name); err != nil {
		return api.Secret{}, api.Errorf(api.SecretNotFound, "%s", err)
	}
	lock, err := rq.state.LockTopic(ctx, record.SecretTopic(name, ""))
	if err != nil {
		return api.Secret{}, err
	}
	defer lock.End()

	was, err := rq.Secret(ctx, name)
	if err != nil {
		return was, err
	}
	if err := rq.state.May(ctx, (*rights.Cluster).CheckSecretOwner, name); err != nil {
		return api.Secret{}, err
	}
	_, err = rq.state.WriteLocked(ctx, lock, "secret "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		gone, err := c.Editor().RemoveSecret(name, now)
		if err != nil {
			return nil, err
		}
		values, err := c.Editor().RemoveValues(name, now)
		return append(values, *gone), err
	})
	return was, err
}
