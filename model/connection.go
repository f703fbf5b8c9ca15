package model

func nodesOf[E, N any](edges []E, node func(E) N) []N {
	nodes := make([]N, len(edges))
	for i, edge := range edges {
		nodes[i] = node(edge)
	}
	return nodes
}

// Nodes returns the objects of the page.
func (c *AccessKeyConnection) Nodes() []*AccessKey {
	return nodesOf(c.Edges, func(e *AccessKeyEdge) *AccessKey { return e.Node })
}

// Nodes returns the objects of the page.
func (c *AppConnection) Nodes() []*App {
	return nodesOf(c.Edges, func(e *AppEdge) *App { return e.Node })
}

// Nodes returns the objects of the page.
func (c *AuditConnection) Nodes() []*AuditEntry {
	return nodesOf(c.Edges, func(e *AuditEdge) *AuditEntry { return e.Node })
}

// Nodes returns the objects of the page.
func (c *ChangeConnection) Nodes() []*Change {
	return nodesOf(c.Edges, func(e *ChangeEdge) *Change { return e.Node })
}

// Nodes returns the objects of the page.
func (c *DifferenceConnection) Nodes() []*Difference {
	return nodesOf(c.Edges, func(e *DifferenceEdge) *Difference { return e.Node })
}

// Nodes returns the objects of the page.
func (c *HostConnection) Nodes() []*Host {
	return nodesOf(c.Edges, func(e *HostEdge) *Host { return e.Node })
}

// Nodes returns the objects of the page.
func (c *HostCertificateConnection) Nodes() []*HostCertificate {
	return nodesOf(c.Edges, func(e *HostCertificateEdge) *HostCertificate { return e.Node })
}

// Nodes returns the objects of the page.
func (c *ImageConnection) Nodes() []*Image {
	return nodesOf(c.Edges, func(e *ImageEdge) *Image { return e.Node })
}

// Nodes returns the objects of the page.
func (c *InstanceConnection) Nodes() []*Instance {
	return nodesOf(c.Edges, func(e *InstanceEdge) *Instance { return e.Node })
}

// Nodes returns the objects of the page.
func (c *JobConnection) Nodes() []*Job {
	return nodesOf(c.Edges, func(e *JobEdge) *Job { return e.Node })
}

// Nodes returns the objects of the page.
func (c *NodeConnection) Nodes() []*Node {
	return nodesOf(c.Edges, func(e *NodeEdge) *Node { return e.Node })
}

// Nodes returns the objects of the page.
func (c *ProjectConnection) Nodes() []*Project {
	return nodesOf(c.Edges, func(e *ProjectEdge) *Project { return e.Node })
}

// Nodes returns the objects of the page.
func (c *SecretConnection) Nodes() []*Secret {
	return nodesOf(c.Edges, func(e *SecretEdge) *Secret { return e.Node })
}

// Nodes returns the objects of the page.
func (c *ServiceConnection) Nodes() []*Service {
	return nodesOf(c.Edges, func(e *ServiceEdge) *Service { return e.Node })
}

// Nodes returns the objects of the page.
func (c *TimelineConnection) Nodes() []*TimelineEntry {
	return nodesOf(c.Edges, func(e *TimelineEdge) *TimelineEntry { return e.Node })
}

// Nodes returns the objects of the page.
func (c *VolumeConnection) Nodes() []*Volume {
	return nodesOf(c.Edges, func(e *VolumeEdge) *Volume { return e.Node })
}

// Nodes returns the objects of the page.
func (c *VolumeJobConnection) Nodes() []*VolumeJob {
	return nodesOf(c.Edges, func(e *VolumeJobEdge) *VolumeJob { return e.Node })
}

// Nodes returns the objects of the page.
func (c *VolumeRecordConnection) Nodes() []*VolumeRecord {
	return nodesOf(c.Edges, func(e *VolumeRecordEdge) *VolumeRecord { return e.Node })
}
