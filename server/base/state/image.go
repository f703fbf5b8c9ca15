package state

import (
	"iter"

	"github.com/muster-cloud/muster/model"
)

const tableImage table[model.Image] = "image"

func images() kind[string, model.Image] {
	return kind[string, model.Image]{
		table: tableImage, log: model.KindImage,
		key:      func(i *model.Image) string { return i.Name },
		revision: func(i *model.Image) *int64 { return &i.Revision },

		loaded: func(s *model.State) []*model.Image { return s.Images },
		saved:  func(b *model.Batch) (*[]*model.Image, *[]string) { return &b.Images, &b.DeletedImages },
		logged: func(c *model.Change) **model.Image { return &c.Image },

		id:           (*model.Image).ObjectID,
		changed:      (*Batch).imageChanged,
		stampDeleted: true,
	}
}

// imageChanged marks capacity as freed, so that instances are placed that wait for the image.
func (b *Batch) imageChanged(c change[model.Image]) {
	if c.after != nil {
		b.CapacityFreed = true
	}
}

// Image writes an image. The caller passes a copy and does not change it afterwards.
func (w *Writes) Image(i *model.Image, reason string) { w.add(images().write(i, reason)) }

// ForgetImage deletes an image.
func (w *Writes) ForgetImage(i *model.Image, reason string) { w.add(images().remove(i, reason)) }

// Image returns the image of that name, or nil.
func (v View) Image(name string) *model.Image { return tableImage.get(v, byID, name) }

// Images walks the images in order of their name.
func (v View) Images() iter.Seq[*model.Image] { return tableImage.all(v, byID) }

// ImagesFrom walks the images from a name on. An empty name means all images.
func (v View) ImagesFrom(name string) iter.Seq[*model.Image] {
	return tableImage.from(v, byID, name)
}
