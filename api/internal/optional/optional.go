// Package optional finds the optional interfaces of an [api.Service]. That interface is released and gains no
// methods, so each later feature has an interface of its own, which a service may lack.
package optional

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

// An Interface stands for the interface T, which a service may have.
type Interface[T any] struct {
	Missing string // the message for a service that lacks T
}

// Of returns s as a T, or a NotSupported error.
func (i Interface[T]) Of(s api.Service) (T, error) {
	t, ok := s.(T)
	if !ok {
		return t, api.Errorf(api.NotSupported, "%s", i.Missing)
	}
	return t, nil
}

// Call turns a method of T into a function of any service, which fails like [Interface.Of].
func Call[T, In, Out any](
	i Interface[T], method func(T, context.Context, In) (Out, error),
) func(api.Service, context.Context, In) (Out, error) {
	return func(s api.Service, ctx context.Context, in In) (out Out, err error) {
		t, err := i.Of(s)
		if err != nil {
			return out, err
		}
		return method(t, ctx, in)
	}
}

// Read is like [Call], for a method that takes only a context.
func Read[T, Out any](
	i Interface[T], method func(T, context.Context) (Out, error),
) func(api.Service, context.Context) (Out, error) {
	return func(s api.Service, ctx context.Context) (out Out, err error) {
		t, err := i.Of(s)
		if err != nil {
			return out, err
		}
		return method(t, ctx)
	}
}
