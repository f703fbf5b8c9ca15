package model_test

import (
	"errors"
	"io"
	"testing"

	"github.com/muster-cloud/muster/model"
)

func TestCode_HTTPStatus(t *testing.T) {
	want := map[model.Code]int{
		model.Invalid: 400, model.Unauthenticated: 401, model.Forbidden: 403, model.NotFound: 404, model.UnknownNode: 404,
		model.AlreadyExists: 409, model.DuplicateIdentity: 409, model.Superseded: 409, model.Conflict: 409,
		model.NoCapacity: 409, model.Compacted: 410, model.Limit: 429, model.Unavailable: 503, model.Internal: 500,
	}
	for _, code := range model.Codes() {
		if got := code.HTTPStatus(); got != want[code] {
			t.Errorf("%s: got %d, want %d", code, got, want[code])
		}
	}
}

func TestErrorf_KeepsEachCause(t *testing.T) {
	err := model.Errorf(model.Unavailable, "append: %w: %w", io.EOF, model.ErrOutcomeUnknown)
	if !errors.Is(err, io.EOF) || !errors.Is(err, model.ErrOutcomeUnknown) {
		t.Errorf("the cause is %v", err.Err)
	}
}
