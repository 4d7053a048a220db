package rest_test

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

func oneReceiver() api.Receiver {
	return api.Receiver{Name: "ntfy", Format: api.ReceiverNtfy, Host: "ntfy.example", CreatedAt: noon, Sender: "n1"}
}

func (f *fake) Receivers(context.Context) ([]api.Receiver, error) {
	return []api.Receiver{oneReceiver()}, nil
}

func (f *fake) AddReceiver(context.Context, api.ReceiverRequest) (api.Receiver, error) {
	return oneReceiver(), nil
}

func (f *fake) RemoveReceiver(context.Context, string) (api.Receiver, error) {
	return oneReceiver(), nil
}

func (f *fake) SwitchReceiver(_ context.Context, name string, on bool) (api.Receiver, error) {
	r := oneReceiver()
	r.Name, r.Off = name, !on
	return r, nil
}

func (f *fake) TestReceiver(_ context.Context, name string) (api.ReceiverTest, error) {
	return api.ReceiverTest{Name: name, Sender: "n1"}, nil
}
