package check

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/muster-cloud/muster/model"
)

// A gRPC message follows a flag for compression and its length. Both messages of the health protocol have only the
// field 1, whose key in Protocol Buffers depends on its type.
const (
	grpcPrefixBytes = 5
	serviceKey      = 1<<3 | 2 // a string
	statusKey       = 1 << 3   // a number
	serving         = "SERVING"
)

// grpc calls grpc.health.v1.Health/Check.
func (p *Probe) grpc(ctx context.Context, c model.Check) Outcome {
	c.Path = "/grpc.health.v1.Health/Check"
	request, err := p.newRequest(ctx, c, http.MethodPost, bytes.NewReader(healthRequest(c.GRPCService)))
	if err != nil {
		return unknown(err.Error())
	}
	request.Header.Set("Content-Type", "application/grpc")
	request.Header.Set("TE", "trailers")
	began := time.Now()
	response, body, err := p.exchange(c, request)
	if err != nil {
		return failed(err)
	}
	answer := cmp.Or(callFailure(response), servingStatus(body))
	output := fmt.Sprintf("%s in %s", answer, time.Since(began).Round(time.Microsecond))
	if answer != serving {
		return Outcome{model.CheckCritical, output}
	}
	return Outcome{model.CheckOK, output}
}

func healthRequest(service string) []byte {
	message := append(binary.AppendUvarint([]byte{serviceKey}, uint64(len(service))), service...)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
}

// callFailure returns "" for a call that has succeeded. An answer without a message has its status in the headers.
func callFailure(response *http.Response) string {
	code, err := strconv.Atoi(cmp.Or(response.Trailer.Get("Grpc-Status"), response.Header.Get("Grpc-Status")))
	switch {
	case err != nil, response.StatusCode != http.StatusOK:
		return "no gRPC answer, but " + plainStatus(response)
	case code == 0:
		return ""
	}
	meanings := map[int]string{
		5:  " (it does not know that service)",
		7:  " (permission denied)",
		12: " (it has no health service)",
		14: " (unavailable)",
		16: " (unauthenticated)",
	}
	return fmt.Sprintf("gRPC status %d%s", code, meanings[code])
}

// servingStatus returns the name of the status in an answer.
func servingStatus(body []byte) string {
	const malformed = "a malformed answer"
	if len(body) < grpcPrefixBytes || body[0] != 0 {
		return malformed
	}
	names := []string{"UNKNOWN", serving, "NOT_SERVING", "SERVICE_UNKNOWN"}
	message := body[grpcPrefixBytes:]
	switch {
	case int(binary.BigEndian.Uint32(body[1:])) != len(message):
	case len(message) == 0: // a field with the value 0 is left out
		return names[0]
	case len(message) > 1 && message[0] == statusKey && int(message[1]) < len(names):
		return names[message[1]]
	}
	return malformed
}
