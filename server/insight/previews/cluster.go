package previews

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/health/effects"
	"github.com/muster-cloud/muster/server/insight/operations"
	"github.com/muster-cloud/muster/server/resources/volumes"
)

// clusterDescribers has the mutations of nodes, keys, images, domains and the other things that projects share.
func clusterDescribers() map[string]describer {
	return map[string]describer{
		"drainNode":  fromObject(findNode, func(_ request, n *model.Node) sentences { return effects.DrainNode(n) }),
		"removeNode": describeNodeRemoval,
		"forgetNode": fromObject(findUnforgotten, func(r request, n *model.Node) sentences {
			return effects.ForgetNode(r.v, n)
		}),
		"recoverNode": fromInput(func(in input) sentences {
			return sentences{"the projects and persistent instances of " + in.ID + " start on other nodes, without what " +
				"they wrote after their last backups"}
		}),
		"removeServer": fromInput(func(in input) sentences {
			return sentences{"the server " + in.Name + " stops, and can return only with an empty data directory and a " +
				"new token"}
		}),
		"cancelOperation": func(_ context.Context, r request) (sentences, error) {
			return operations.DescribeCancellation(r.v, r.ID)
		},
		"revokeAccessKey": forAdmins(fromObject(findKey, describeRevocation)),
		"rotateAccessKey": forAdmins(fromObject(findKey, describeRotation)),
		"revokeJoinToken": fromInput(func(in input) sentences {
			return sentences{"no further node can join with the token " + in.ID + "; those that have joined stay"}
		}),
		"removeImage": fromObject(findImage, describeImageRemoval),
		"logoutRegistry": fromInput(func(in input) sentences {
			return sentences{"the login for " + in.Host + " is deleted; its images stay"}
		}),
		"removeAlertTarget": fromInput(func(in input) sentences {
			return sentences{"the target " + in.Name + " gets no more messages, and those that wait are deleted"}
		}),
		"deployApp":      describeDomainRemoval,
		"updateInstance": describeDomainRemoval,
		"removeHostCertificate": fromInput(func(in input) sentences {
			return sentences{
				"the certificate of " + in.Name + " and its key are deleted",
				"a domain that uses the certificate has no HTTPS until it gets another one",
			}
		}),
	}
}

func forAdmins(describe describer) describer {
	return func(ctx context.Context, r request) (sentences, error) {
		if err := model.PrincipalOf(ctx).Check(model.ForAdmin); err != nil {
			return nil, err
		}
		return describe(ctx, r)
	}
}

// findNode finds no node for the key of a project, because a node also has the volumes of other projects.
func findNode(r request) (*model.Node, error) {
	node := r.v.LiveNode(r.ID)
	if node == nil || r.v.Scope.Project() != "" {
		return nil, base.NodeNotFound(r.ID)
	}
	return node, nil
}

// findUnforgotten also finds a node that was removed or pruned.
func findUnforgotten(r request) (*model.Node, error) {
	uid, err := base.ResolveNodeUID(r.v, &r.ID)
	if err != nil {
		return nil, err
	}
	node := r.v.NodeByUID(uid)
	if node.Forgotten || r.v.Scope.Project() != "" {
		return nil, model.Errorf(model.NotFound, "no node %q: there is nothing to forget", r.ID)
	}
	return node, nil
}

func describeNodeRemoval(ctx context.Context, r request) (sentences, error) {
	node, err := findNode(r)
	if err != nil {
		return nil, err
	}
	var movable []model.InstanceID
	var stuck []string
	if r.MoveReplicas && node.Status == model.Healthy {
		moves, err := r.apps.PlanDrain(ctx, r.ID)
		if err != nil {
			return nil, err
		}
		for _, move := range moves {
			instance := r.v.Instance(move.Instance)
			if move.Action != model.MoveStay {
				movable = append(movable, move.Instance)
			} else if instance != nil && base.ReplicaIn(r.v, instance) != nil {
				stuck = append(stuck, effects.InstanceName(instance))
			}
		}
	}
	if len(stuck) > 0 {
		movable = nil // the node can only be removed at once
	}
	return effects.RemoveNode(r.v, node, movable).
		Naming("the node is removed at once, because these replicas cannot move", stuck).
		Naming("the cluster loses the data in these volumes", volumes.HeldOn(r.v, node)), nil
}

func findKey(r request) (*model.AccessKey, error) {
	id, err := r.core.ResolveKeyID(r.v, model.KeyID(r.ID))
	if err != nil {
		return nil, err
	}
	if key := r.v.Key(id); key != nil {
		return key, nil
	}
	return nil, model.Errorf(model.NotFound, "there is no key %.120q: see muster key list", model.Redacted(r.ID))
}

func describeRevocation(_ request, key *model.AccessKey) sentences {
	if key.Parent != "" {
		return sentences{"the browser in which " + key.CreatedBy + " has this session is signed out; it may be your own"}
	}
	return sentences{
		"the " + string(key.Role) + " key " + key.Name + " (" + string(key.ID) + ") stops working at once, and so do " +
			"its sessions and connections",
		"this cannot be undone",
	}
}

func describeRotation(r request, key *model.AccessKey) sentences {
	end := "stop working at once"
	if r.Overlap != "" && r.Overlap != "0s" {
		end = "work for another " + r.Overlap
	}
	return sentences{
		"the key " + key.Name + " (" + string(key.ID) + ") gets a new secret",
		"the old secret, and the sessions that it has signed in, " + end,
	}
}

// findImage finds no image for the key of a project, because other projects may use the image too.
func findImage(r request) (*model.Image, error) {
	image := r.v.Image(r.Name)
	if image == nil || r.v.Scope.Project() != "" {
		return nil, model.Errorf(model.NotFound, "there is no image %.120q: see the list of images", r.Name)
	}
	return image, nil
}

func describeImageRemoval(r request, image *model.Image) sentences {
	removal := "the image " + image.Name + " is removed"
	if image.OCI == nil || image.OCI.Reference == "" {
		removal += ", and cannot be pulled again"
	}
	var instances []string
	for user := range state.UsersOf(r.v, state.ImageDigest, image.Digest) {
		if user.Kind == state.InstanceUser && r.v.Instance(user.Instance.ID) != nil {
			instances = append(instances, effects.InstanceName(user.Instance))
		}
	}
	return sentences{removal}.Naming("these instances keep the image", instances)
}

// describeDomainRemoval describes the field removeHosts. planApp describes the rest of a deployment.
func describeDomainRemoval(_ context.Context, r request) (sentences, error) {
	if len(r.RemoveHosts) == 0 {
		return nil, model.InvalidField("input", "the server describes this mutation only with removeHosts")
	}
	return sentences{}.Naming("requests for these domains no longer reach their app or instance", r.RemoveHosts), nil
}
