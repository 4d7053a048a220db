package clitest

import (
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

func (f *Fake) SetSecret(_ context.Context, name string, value []byte) error {
	f.SecretValues[name] = string(value)
	return f.Err
}

func (f *Fake) RemoveSecret(ctx context.Context, name string) (api.Secret, error) {
	s, err := f.Secret(ctx, name)
	delete(f.SecretValues, name)
	return s, err
}
