package state

import "github.com/muster-cloud/muster/model"

// OwnerSeverity returns the severity of the record that a change has given an owner, as the facets of its table have
// it.
func OwnerSeverity(v View, c *model.Change) model.Severity {
	if facets := v.tables.kinds[c.Kind].facetsIn(c); facets != nil {
		return facets.Severity
	}
	return model.SeverityOK
}

func (k kind[K, T]) facetsIn(c *model.Change) *model.Facets {
	if k.facets == nil {
		return nil
	}
	return k.facets(*k.logged(c))
}

// ProjectSeverity returns the severity in the facets of a project's row. Without an extension, a project is only a
// namespace, and IDLE.
func ProjectSeverity(v View, row *model.Object) model.Severity {
	if facets := v.tables.extension.facetsOf(row); facets != nil {
		return facets.Severity
	}
	return model.SeverityIdle
}
