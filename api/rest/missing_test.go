package rest_test

import (
	"context"

	"github.com/exitae337/orchestergo/api"
)

func oneMissingImage() api.MissingImage {
	return api.MissingImage{Job: "backup", Image: "backup:1", Hint: "if it is your own, build it and push it with orch image push backup:1"}
}

func (f *fake) MissingImages(context.Context) ([]api.MissingImage, error) {
	return []api.MissingImage{oneMissingImage()}, nil
}
