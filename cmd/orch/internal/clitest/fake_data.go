package clitest

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

func (f *Fake) Secret(_ context.Context, name string) (api.Secret, error) {
	value, ok := f.SecretValues[name]
	if !ok {
		return api.Secret{}, api.Errorf(api.SecretNotFound, "no secret is named %s", name)
	}
	return api.Secret{Name: name, Version: "c1bd6cad3bef554c", Size: len(value), CreatedAt: Base,
		UpdatedAt: Base, Jobs: []string{"db"}}, nil
}

func (f *Fake) Secrets(ctx context.Context) ([]api.Secret, error) {
	list := []api.Secret{}
	for _, name := range slices.Sorted(maps.Keys(f.SecretValues)) {
		s, _ := f.Secret(ctx, name) // it is there
		list = append(list, s)
	}
	return list, f.Err
}

func (f *Fake) SetSecret(ctx context.Context, name string, value []byte, _ api.SecretOptions) (api.WrittenSecret, error) {
	if err := cmp.Or(api.CheckSecretWrite(name, value), f.Err); err != nil {
		return api.WrittenSecret{}, err
	}
	f.SecretValues[name] = string(value)
	s, err := f.Secret(ctx, name)
	return api.WrittenSecret{Secret: s, Restarts: s.Jobs}, err
}

func (f *Fake) RemoveSecret(ctx context.Context, name string) (api.Secret, error) {
	s, err := f.Secret(ctx, name)
	delete(f.SecretValues, name)
	return s, err
}

func (f *Fake) Volumes(context.Context) ([]api.VolumeCopy, error) {
	return slices.Clone(f.VolumeList), f.Err
}

func (f *Fake) Volume(_ context.Context, name string) ([]api.VolumeCopy, error) {
	return slices.DeleteFunc(slices.Clone(f.VolumeList), func(v api.VolumeCopy) bool { return v.Name != name }), f.Err
}

func (f *Fake) CreateVolume(_ context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	f.Created = append(f.Created, v)
	f.VolumeList = append(f.VolumeList, api.VolumeCopy{Name: v.Name, Node: api.NodeID(v.Node), NodeName: v.Node, Used: true, Shows: v.At})
	return f.VolumeList, f.Err
}

func (f *Fake) RemoveVolume(_ context.Context, name, _ string) ([]api.VolumeCopy, error) {
	f.VolumeList = slices.DeleteFunc(slices.Clone(f.VolumeList), func(v api.VolumeCopy) bool { return v.Name == name })
	return f.VolumeList, f.Err
}

func (f *Fake) CompleteVolumes(ctx context.Context) ([]api.VolumeCopy, error) { return f.Volumes(ctx) }

func (f *Fake) DeletedVolumes(context.Context) (api.DeletedVolumes, error) {
	return api.DeletedVolumes{}, f.Err
}

func (f *Fake) PlanVolumeDeletion(context.Context, string) ([]api.VolumeDeletion, error) {
	return nil, f.Err
}
