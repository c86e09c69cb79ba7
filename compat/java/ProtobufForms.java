import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.DescriptorProtos;
import com.google.protobuf.DescriptorProtos.DescriptorProto;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.TimestampProto;
import com.squareup.wire.Syntax;
import com.squareup.wire.schema.Field;
import com.squareup.wire.schema.Location;
import com.squareup.wire.schema.ProtoType;
import com.squareup.wire.schema.internal.parser.*;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.*;
import java.util.function.Function;

/** Answers each line "OPERATION SCHEMA" with "ok RESULT" or "failed REASON". The second word of each is in base64. */
public class ProtobufForms {
    public static void main(String[] args) {
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            String[] words = line.split(" ");
            try {
                System.out.println("ok " + encode(answer(words[0], new String(decode(words[1]), UTF_8)).getBytes(UTF_8)));
            } catch (Exception e) {
                System.out.println("failed " + encode(e.toString().getBytes(UTF_8)));
            }
        });
    }

    private static String answer(String operation, String schema) throws Exception {
        return switch (operation) {
            case "print" -> parse(schema).toSchema();
            case "normalize" -> normalize(parse(schema)).toSchema();
            case "spell-out" -> spellOut(parse(schema)).toSchema();
            case "entries-first" -> entriesFirst(schema);
            case "text-indexes" -> textIndexes("", parse(schema).getTypes());
            case "descriptor-indexes" -> descriptorIndexes("", build(schema).getMessageTypes());
            default -> throw new IllegalArgumentException(operation);
        };
    }

    private static ProtoFileElement parse(String text) {
        return ProtoParser.Companion.parse(Location.get(""), text);
    }

    private static FileDescriptor build(String descriptor) throws Exception {
        FileDescriptor meta = FileDescriptor.buildFrom(
            FileDescriptorProto.newBuilder().setName("confluent/meta.proto").build(), new FileDescriptor[0]);
        FileDescriptor[] imports = {meta, TimestampProto.getDescriptor(), DescriptorProtos.getDescriptor()};
        return FileDescriptor.buildFrom(FileDescriptorProto.parseFrom(decode(descriptor)), imports);
    }

    /** Lists the messages that records can have, one a line after their indexes. */
    private static String textIndexes(String path, List<TypeElement> types) {
        StringBuilder lines = new StringBuilder();
        List<TypeElement> messages = types.stream().filter(MessageElement.class::isInstance).toList();
        for (int i = 0; i < messages.size(); i++) {
            String at = path + i + " ";
            lines.append(line(at, messages.get(i).getName())).append(textIndexes(at, messages.get(i).getNestedTypes()));
        }
        return lines.toString();
    }

    private static String descriptorIndexes(String path, List<Descriptor> messages) {
        StringBuilder lines = new StringBuilder();
        for (Descriptor message : messages) {
            String at = path + message.getIndex() + " ";
            lines.append(line(at, message.getName())).append(descriptorIndexes(at, message.getNestedTypes()));
        }
        return lines.toString();
    }

    private static String line(String indexes, String name) {
        return name.contains("Entry") ? "" : indexes + name + "\n";
    }

    /** Returns the descriptor that protoc makes if all maps are above the nested messages. */
    private static String entriesFirst(String descriptor) throws Exception {
        FileDescriptorProto.Builder file = build(descriptor).toProto().toBuilder();
        file.getMessageTypeBuilderList().forEach(ProtobufForms::entriesFirst);
        return encode(file.build().toByteArray());
    }

    private static void entriesFirst(DescriptorProto.Builder message) {
        message.getNestedTypeBuilderList().forEach(ProtobufForms::entriesFirst);
        List<DescriptorProto> nested = sorted(message.getNestedTypeList(), m -> !m.getOptions().getMapEntry());
        message.clearNestedType().addAllNestedType(nested);
    }

    /** Returns the text that Java sends for a class with that descriptor. */
    private static ProtoFileElement spellOut(ProtoFileElement file) {
        String label = file.getSyntax() == Syntax.PROTO_3 ? "" : "optional";
        return with(file, file.getImports(), file.getTypes().stream().map(type -> spellOut(type, label)).toList());
    }

    private static TypeElement spellOut(TypeElement type, String label) {
        if (!(type instanceof MessageElement m)) {
            return type;
        }
        List<TypeElement> nested = new ArrayList<>();
        List<FieldElement> fields = new ArrayList<>();
        for (FieldElement f : m.getFields()) {
            ProtoType map = ProtoType.get(f.getType());
            if (map.isMap()) {
                String entry = f.getName().replace("_", "") + "Entry";
                String text = "syntax = \"proto%d\"; message %s { option map_entry = true; %s %s key = 1; %s %s value = 2; }"
                    .formatted(label.isEmpty() ? 3 : 2, entry, label, map.getKeyType(), label, map.getValueType());
                nested.addAll(parse(text).getTypes());
                f = f.copy(f.getLocation(), Field.Label.REPEATED, entry, f.getName(), null, null, f.getTag(), "", f.getOptions());
            }
            fields.add(f);
        }
        m.getNestedTypes().forEach(inner -> nested.add(spellOut(inner, label)));
        return with(m, nested, m.getReserveds(), fields, m.getOneOfs());
    }

    private static ProtoFileElement normalize(ProtoFileElement file) {
        return with(file, sorted(file.getImports(), path -> path), file.getTypes().stream().map(ProtobufForms::normalize).toList());
    }

    private static TypeElement normalize(TypeElement type) {
        if (type instanceof EnumElement e) {
            return e.copy(e.getLocation(), e.getName(), "", e.getOptions(),
                sorted(e.getConstants(), EnumConstantElement::getTag), sorted(e.getReserveds(), ReservedElement::toSchema));
        }
        MessageElement m = (MessageElement) type;
        return with(m, m.getNestedTypes().stream().map(ProtobufForms::normalize).toList(),
            sorted(m.getReserveds(), ReservedElement::toSchema), sorted(m.getFields(), FieldElement::getTag),
            sorted(m.getOneOfs(), oneof -> oneof.getFields().get(0).getTag()));
    }

    private static ProtoFileElement with(ProtoFileElement f, List<String> imports, List<TypeElement> types) {
        return f.copy(f.getLocation(), f.getPackageName(), f.getSyntax(), imports, f.getPublicImports(), f.getWeakImports(),
            types, f.getServices(), f.getExtendDeclarations(), f.getOptions());
    }

    private static MessageElement with(MessageElement m, List<TypeElement> nested, List<ReservedElement> reserved,
            List<FieldElement> fields, List<OneOfElement> oneofs) {
        return m.copy(m.getLocation(), m.getName(), "", nested, m.getOptions(), reserved, fields, oneofs,
            m.getExtensions(), m.getGroups(), m.getExtendDeclarations());
    }

    private static <T, K extends Comparable<K>> List<T> sorted(List<T> list, Function<T, K> key) {
        return list.stream().sorted(Comparator.comparing(key)).toList();
    }

    private static byte[] decode(String text) {
        return Base64.getDecoder().decode(text);
    }

    private static String encode(byte[] bytes) {
        return Base64.getEncoder().encodeToString(bytes);
    }
}
