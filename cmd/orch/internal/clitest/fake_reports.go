package clitest

import (
	"context"
	"io"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// Stats has a container, a plain process and a node that is away. Each call is in f.Calls, and adds to the container's use of CPUs.
func (f *Fake) Stats(_ context.Context, which api.StatsFilter) (api.Stats, error) {
	f.did("stats %v", which)
	return api.Stats{
		Tasks: []api.TaskStats{{
			Task: "web.0", Attempt: "web.0@2", Job: "web", NodeName: "n1", ContainerID: strings.Repeat("4f", 32), CPUSeconds: 81.2,
			CPUPercent: 120.5 + float64(len(f.Calls)), Memory: 48 << 20, MemoryLimit: 256 << 20,
			Reserved: api.Resources{CPUs: 250, Memory: 64 << 20},
			Network:  &api.NetIO{Received: 18200, Sent: 940300000}, Disk: &api.BlockIO{Read: 4096}, PIDs: 5,
		}, {
			Task: "work.0", Attempt: "work.0@1", Job: "work", NodeName: "n2", ContainerID: "work.7.0.1",
			Memory: 1 << 20, MemoryLimit: 8 << 30, PIDs: 1,
		}},
		Missing: []api.MissingStats{{NodeName: "n3", Reason: "node n3 is away"}},
	}, f.Err
}

func (f *Fake) VerifyVolume(_ context.Context, name, node string, each func(api.Verification) error) error {
	f.did("verify %s on %q", name, node)
	for _, v := range f.Verified {
		if err := each(v); err != nil {
			return err
		}
	}
	return f.Err
}

func (f *Fake) PlanRebalance(_ context.Context, o api.RebalanceOptions) ([]api.TaskMove, error) {
	f.did("plan %d moves", o.Max)
	return f.TaskMoves, f.Err
}

func (f *Fake) Rebalance(_ context.Context, o api.RebalanceOptions, each func(api.TaskMove) error) error {
	f.did("make %d moves", o.Max)
	for _, m := range f.TaskMoves {
		if err := each(m); err != nil {
			return err
		}
	}
	return f.Err
}

// LoadImage takes any archive.
func (f *Fake) LoadImage(_ context.Context, _ api.ImageLoad, archive io.Reader) error {
	_, err := io.Copy(io.Discard, archive)
	return err
}

// ExportVolume writes nothing.
func (f *Fake) ExportVolume(context.Context, api.VolumeExport, io.Writer) error { return f.Err }

// ImportVolume reads nothing.
func (f *Fake) ImportVolume(context.Context, api.VolumeImport, io.Reader) ([]api.VolumeCopy, error) {
	return f.VolumeList, f.Err
}

// These requests get the answers of a cluster that has nothing to report.

func (f *Fake) Alerts(context.Context) ([]api.Alert, error)               { return nil, f.Err }
func (f *Fake) Domains(context.Context) ([]api.DomainStatus, error)       { return nil, f.Err }
func (f *Fake) ListImages(context.Context) (api.ImageList, error)         { return api.ImageList{}, f.Err }
func (f *Fake) MissingImages(context.Context) ([]api.MissingImage, error) { return nil, f.Err }
func (f *Fake) Networks(context.Context) (api.NetworkList, error)         { return api.NetworkList{}, f.Err }
func (f *Fake) Receivers(context.Context) ([]api.Receiver, error)         { return nil, f.Err }
func (f *Fake) RiskyLosses(context.Context) ([]api.NodeLoss, error)       { return nil, f.Err }
