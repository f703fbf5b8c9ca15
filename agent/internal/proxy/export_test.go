package proxy

// HeldRequests returns the number of requests that wait for a replica.
func (p *Proxy) HeldRequests() int { return int(p.held.Load()) }
