//! Protobuf reflection for etcd's API, built from the descriptors of `proto/etcd/`.

use std::sync::LazyLock;

use prost::Message as _;
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorSet};

/// All methods and messages.
#[derive(Debug)]
pub(crate) struct Schema {
    pub(crate) methods: Vec<MethodType>,
    messages: Vec<Vec<Field>>,
}

/// A method of a service.
#[derive(Debug)]
pub(crate) struct MethodType {
    /// The gRPC path, such as `/etcdserverpb.KV/Put`.
    pub(crate) path: String,
    pub(crate) request: MessageType,
    pub(crate) response: MessageType,
    pub(crate) streams_requests: bool,
    pub(crate) streams_responses: bool,
}

/// The type of a message.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MessageType(usize);

/// A field of a message.
#[derive(Debug)]
pub(crate) struct Field {
    pub(crate) name: String,
    /// The name in camel case.
    pub(crate) json_name: String,
    pub(crate) tag: u32,
    pub(crate) kind: FieldKind,
    pub(crate) is_repeated: bool,
    pub(crate) oneof: Option<i32>,
}

/// The field types used in etcd's API.
#[derive(Debug)]
pub(crate) enum FieldKind {
    Bool,
    Int64,
    Uint64,
    Uint32,
    /// The name and number of each value.
    Enum(Vec<(String, i32)>),
    String,
    Bytes,
    Message(MessageType),
}

pub(crate) static SCHEMA: LazyLock<Schema> = LazyLock::new(|| {
    let set = FileDescriptorSet::decode(raft_api::etcd::FILE_DESCRIPTOR_SET).expect(COMPILED);
    let mut types = NamedTypes::default();
    for file in &set.file {
        types.add(&format!(".{}", file.package()), &file.message_type, &file.enum_type);
    }
    let mut methods = Vec::new();
    for (file, service) in
        set.file.iter().flat_map(|file| file.service.iter().map(move |s| (file, s)))
    {
        methods.extend(service.method.iter().map(|method| MethodType {
            path: format!("/{}.{}/{}", file.package(), service.name(), method.name()),
            request: types.message(method.input_type()),
            response: types.message(method.output_type()),
            streams_requests: method.client_streaming(),
            streams_responses: method.server_streaming(),
        }));
    }
    let fields = |(_, message): &(String, &DescriptorProto)| {
        message.field.iter().map(|field| types.field(field)).collect()
    };
    Schema { methods, messages: types.messages.iter().map(fields).collect() }
});

const COMPILED: &str = "the descriptors are compiled into this binary";

impl Schema {
    /// The position of the method with this path in [`Schema::methods`].
    pub(crate) fn position(&self, path: &str) -> Option<usize> {
        self.methods.iter().position(|method| method.path == path)
    }
}

impl MessageType {
    pub(crate) fn fields(self) -> &'static [Field] {
        &SCHEMA.messages[self.0]
    }
}

/// The descriptors with their fully qualified names.
#[derive(Default)]
struct NamedTypes<'a> {
    messages: Vec<(String, &'a DescriptorProto)>,
    enums: Vec<(String, &'a EnumDescriptorProto)>,
}

impl<'a> NamedTypes<'a> {
    fn add(
        &mut self,
        scope: &str,
        messages: &'a [DescriptorProto],
        enums: &'a [EnumDescriptorProto],
    ) {
        self.enums.extend(
            enums.iter().map(|descriptor| (format!("{scope}.{}", descriptor.name()), descriptor)),
        );
        for message in messages {
            let name = format!("{scope}.{}", message.name());
            self.add(&name, &message.nested_type, &message.enum_type);
            self.messages.push((name, message));
        }
    }

    fn message(&self, name: &str) -> MessageType {
        MessageType(self.messages.iter().position(|(other, _)| other == name).expect(COMPILED))
    }

    fn field(&self, field: &FieldDescriptorProto) -> Field {
        let kind = match field.r#type() {
            Type::Bool => FieldKind::Bool,
            Type::Int64 => FieldKind::Int64,
            Type::Uint64 => FieldKind::Uint64,
            Type::Uint32 => FieldKind::Uint32,
            Type::String => FieldKind::String,
            Type::Bytes => FieldKind::Bytes,
            Type::Message => FieldKind::Message(self.message(field.type_name())),
            Type::Enum => {
                let found = self.enums.iter().find(|(name, _)| name == field.type_name());
                let (_, descriptor) = found.expect(COMPILED);
                let values = descriptor.value.iter();
                FieldKind::Enum(
                    values.map(|value| (value.name().to_owned(), value.number())).collect(),
                )
            }
            other => panic!("field {} has unsupported type {other:?}", field.name()),
        };
        Field {
            name: field.name().to_owned(),
            json_name: field.json_name().to_owned(),
            tag: field.number().unsigned_abs(),
            kind,
            is_repeated: field.label() == Label::Repeated,
            oneof: field.oneof_index,
        }
    }
}
