package heartbeats

import (
	"context"
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

const (
	addressSetting = state.Kind[reachedAddresses](model.KindSetting)
	addressKey     = "server-addresses"
	// maxReachedAddresses limits the record of a server whose address keeps changing.
	maxReachedAddresses = 16
)

// reachedAddresses has the addresses of the server to which agents on other machines have connected, oldest first.
type reachedAddresses struct {
	All []netip.AddrPort `json:"all"`
}

// RowTypes returns the types of the rows that this area stores.
func RowTypes() []state.RowType { return []state.RowType{addressSetting.RowType(addressKey)} }

func storedAddresses(v View) []netip.AddrPort {
	return base.ValueOrZero(addressSetting.Get(v.Unrestricted(), addressKey)).All
}

// NoteServerAddress records that an agent on another machine has connected to an address of the server. It does not
// wait for the disk.
func (r *Area) NoteServerAddress(address netip.AddrPort) {
	if !slices.Contains(storedAddresses(r.View()), address) {
		r.unsavedAddresses.Store(address, true)
	}
}

// saveServerAddresses leaves a failed commit to the agent's next connection.
func (r *Area) saveServerAddresses(ctx context.Context) {
	for key := range r.unsavedAddresses.Range {
		r.unsavedAddresses.Delete(key)
		address := key.(netip.AddrPort)
		r.CommitStep(ctx, "record the server's address", func(v View, w *Writes) error {
			known := storedAddresses(v)
			if slices.Contains(known, address) {
				return nil
			}
			all := append(slices.Clone(known[max(len(known)+1-maxReachedAddresses, 0):]), address)
			return addressSetting.Put(w, addressKey, &reachedAddresses{all}, nil, "an agent has connected to "+address.String())
		})
	}
}

// LostServerAddress returns the newest address to which agents have connected, if the server has none of these any more,
// and the addresses that it has now. Otherwise lost is the zero value.
func (r *Area) LostServerAddress(v View) (lost netip.AddrPort, present []netip.AddrPort) {
	reached := storedAddresses(v)
	if len(reached) == 0 || r.Opts.ListensAt == nil {
		return netip.AddrPort{}, nil
	}
	present, isKnown := r.Opts.ListensAt()
	isPresent := func(address netip.AddrPort) bool { return slices.Contains(present, address) }
	if !isKnown || slices.ContainsFunc(reached, isPresent) {
		return netip.AddrPort{}, nil
	}
	return reached[len(reached)-1], present
}
