package data_test

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/muster-cloud/muster/agent/nspawn"
)

// named returns the instance or service with a name, with some of its fields.
func (o *opened) named(list, name, fields string) any {
	o.t.Helper()
	answer := o.ask(fmt.Appendf(nil, `{"query": "{ %s(first: 100) { nodes { name %s } } }"}`, list, fields))
	for _, object := range field(answer, list, "nodes").([]any) {
		if field(object, "name") == name {
			return object
		}
	}
	o.t.Fatalf("the %s lack %s", list, name)
	return nil
}

// TestAgent_StoppedInstance finds a new file and a changed file of the image on the disk of a stopped instance.
func TestAgent_StoppedInstance(t *testing.T) {
	since(t, withDisk, func(t *testing.T, r release) {
		o := openServer(t, r)
		parked := o.named("instances", "parked", "id status")
		if field(parked, "status") != "STOPPED" {
			t.Errorf("the instance is %v", parked)
		}
		state := filepath.Join(o.dir, "agent")
		d := nspawn.New(nspawn.Options{StateDir: state, Launcher: nspawn.Direct, CgroupPrefix: "muster-compat"})
		machines, err := d.List(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		disks := map[any]string{}
		for _, m := range machines {
			disks[m.Spec.Instance] = m.Spec.Disk
		}
		for path, want := range map[string]string{
			"srv/note":           "written before the stop\n",
			"usr/lib/os-release": "ID=toy\nVERSION_ID=2\n",
		} {
			if got := readFile(t, state, "disks", disks[field(parked, "id")], "upper", path); string(got) != want {
				t.Errorf("%s has %q, want %q", path, got, want)
			}
		}
	})
}

// TestServer_UploadedService downloads the files of a service that is no replica.
func TestServer_UploadedService(t *testing.T) {
	since(t, withDisk, func(t *testing.T, r release) {
		o := openServer(t, r)
		sum := field(o.named("services", "uploaded", "sha256"), "sha256").(string)
		if status, body := o.get("/uploads/" + sum); fmt.Sprintf("%x", sha256.Sum256(body)) != sum {
			t.Errorf("its upload is answered with %d and another content: %.100q", status, body)
		}
	})
}

// TestBackup_OfAVolumeThatIsARoot finds a persistent instance, its root, and the earlier content in its backup.
func TestBackup_OfAVolumeThatIsARoot(t *testing.T) {
	since(t, withRoot, func(t *testing.T, r release) {
		o := openServer(t, r)
		r.compare(t, o.dir, "persistent",
			o.named("instances", "dev", "status rootVolume userNamespace restart stopGrace volumes { name path }"))
		if got := readFile(t, o.dir, "agent/volumes/dev.root/srv/note"); string(got) != "in the backup\nafter the backup\n" {
			t.Errorf("the root has %q", got)
		}
		listed := o.ask([]byte(`{"query": "{ volumeRecord(name: \"dev.root\") { backups { id } } }"}`))
		id := field(listed, "volumeRecord", "backups", 0, "id").(string)
		if got := o.readBackup("dev.root", id, "srv/note"); got != "in the backup\n" {
			t.Errorf("the backup has %q", got)
		}
	})
}

// TestServer_CloneAndCommonVolume finds a clone with its own data, and a volume that two instances mount.
func TestServer_CloneAndCommonVolume(t *testing.T) {
	t.Run(string(withClone), func(t *testing.T) {
		r := withClone // later data sets do not build on it
		o := openServer(t, r)
		instances := map[string]any{}
		for name, want := range map[string]string{
			"origin": "before the clone\nafter the clone\n",
			"twin":   "before the clone\n",
			"left":   "of both\n",
			"right":  "of both\n",
		} {
			instances[name] = o.named("instances", name, "status rootVolume volumes { name path readOnly }")
			var got string
			for _, mount := range field(instances[name], "volumes").([]any) {
				if field(mount, "path") != "/" {
					got += string(readFile(t, o.dir, "agent/volumes", field(mount, "name").(string), "note"))
				}
			}
			if got != want {
				t.Errorf("the volume of %s has %q, want %q", name, got, want)
			}
		}
		r.compare(t, o.dir, "mounts", instances)
	})
}

// TestServer_EphemeralInstances finds one that has ended with its result, and one that runs with its lifetime.
func TestServer_EphemeralInstances(t *testing.T) {
	since(t, withEphemeral, func(t *testing.T, r release) {
		o := openServer(t, r)
		const fields = "name status ephemeral maxLifetime expiresAt exitCode reasonCode output"
		const filter = `{status: [RUNNING, TERMINATED], labels: {pool: \"ci\"}}`
		pool := o.ask([]byte(`{"query": "{ instances(filter: ` + filter + `) { nodes { ` + fields + ` } } }"}`))
		for n, want := range []string{"TERMINATED", "RUNNING"} {
			if status := field(pool, "instances", "nodes", n, "status"); status != want {
				t.Errorf("status of instance %d = %v, want %s", n, status, want)
			}
		}
		r.compare(t, o.dir, "ephemeral", pool)
	})
}
