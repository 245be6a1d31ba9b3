package tracing

// This import keeps a recent genproto in go.mod. A Go workspace would otherwise select the old one that
// pebble's dependencies name, which holds a second copy of gRPC's messages. CI builds the nested modules
// in workspaces, and so fails without it.
import _ "google.golang.org/genproto/protobuf/field_mask"
