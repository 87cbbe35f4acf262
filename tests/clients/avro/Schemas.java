import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;

/** Draws schemas as JSON, and changes them. Names come from small sets, so that they meet. Some schemas are invalid. */
final class Schemas {
    static final JsonNodeFactory JSON = JsonNodeFactory.instance;
    static final String[] PRIMITIVES = {"null", "boolean", "int", "long", "float", "double", "bytes", "string"};
    static final String[] FIELDS = {"a", "b", "c", "d", "e", "f", "_g", "h1"};
    static final String[] SYMBOLS = {"X", "Y", "Z", "w", "_v"};
    static final String[] KEYS = {"type", "name", "namespace", "doc", "aliases", "default", "order", "fields", "symbols", "items", "values",
                                  "size", "logicalType", "precision", "p", "q"};
    static final String[] VALUES = {"null", "true", "0", "-0", "7", "2147483648", "-9223372036854775808", "1.0", "-0.0", "1e2", "1.50", "0.001",
        "0.00099", "1E7", "9999999.5", "2e23", "1e400", "4.9e-324", "1e-400", "0.1234567890123456789", "\"\"", "\"X\"", "\"NaN\"", "\"1.5f\"",
        "\" -Infinity\"", "\"nan\"", "\"0x1.8p1\"", "\"0x10\"", "\"1e\"", "\".5\"", "\"IGNORE\"", "\"error\"", "\"1a\"", "\"a-b\"", "\"a..b\"",
        "\"a.\"", "\"\\u00e9\"", "\"\\/\\u001f\\n\\u007f\\ud83d\\ude00 \"", "[]", "[1,2.50]", "[\"X\",\"X\"]", "[\"X\",null]", "{}",
        "{\"b\":1,\"a\":\"X\",\"b\":[]}", "/* c */ 1"};

    final Random random;
    final List<String> names = new ArrayList<>();       // As they are referred to.
    final List<JsonNode> definitions = new ArrayList<>();
    boolean hasLargeUnion;

    Schemas(Random random) {
        this.random = random;
    }

    boolean oneIn(int n) {
        return random.nextInt(n) == 0;
    }

    String pick(String... choices) {
        return choices[random.nextInt(choices.length)];
    }

    <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    static JsonNode raw(String text) {
        return JSON.rawValueNode(new RawValue(text));
    }

    String anyName() {
        return oneIn(40) ? pick("array", "record", "union", "error", "n.int") : pick("", "", "", "n.", "m.k.") + "T" + random.nextInt(names.size() + 2);
    }

    ObjectNode decorated(ObjectNode node) {
        if (oneIn(8)) node.put("doc", pick("", "a \"doc\""));
        if (oneIn(8)) node.set(pick("p", "q", "logicalType"), raw(pick(VALUES)));
        return node;
    }

    /** A value that usually has the type. */
    JsonNode defaultOf(JsonNode type) {
        if (oneIn(40)) return raw(pick(VALUES));
        if (type.isArray()) return type.isEmpty() ? JSON.nullNode() : defaultOf(type.get(oneIn(3) ? random.nextInt(type.size()) : 0));
        switch (type.isObject() ? type.path("type").asText() : type.asText()) {
            case "null": return JSON.nullNode();
            case "boolean": return JSON.booleanNode(oneIn(2));
            case "int": return JSON.numberNode(random.nextInt());
            case "long": return JSON.numberNode(random.nextLong());
            case "float": case "double": return raw(pick("1", "1.10", "-2e-5", "123456789012345678901234567890", "" + random.nextDouble()));
            case "string": case "bytes": case "enum": case "fixed": return JSON.textNode(pick(SYMBOLS));
            case "array": return oneIn(2) ? JSON.arrayNode() : JSON.arrayNode().add(defaultOf(type.path("items")));
            case "map": return oneIn(2) ? JSON.objectNode() : JSON.objectNode().set("k", defaultOf(type.path("values")));
            default:
                ObjectNode value = JSON.objectNode();
                for (JsonNode field : type.path("fields")) {
                    if (!field.has("default") || oneIn(2)) value.set(field.path("name").asText(), defaultOf(field.path("type")));
                }
                return value;
        }
    }

    ObjectNode field(String name, int depth, String space) {
        ObjectNode field = JSON.objectNode().set("type", type(depth, space, true));
        decorated(field.put("name", name));
        if (oneIn(3)) field.set("default", defaultOf(field.get("type")));
        if (oneIn(12)) field.put("order", pick("ascending", "Descending", "ignore"));
        if (oneIn(12)) field.putArray("aliases").add(pick("y", "h1", "_g", "a b")).add(pick("y", "z"));
        return field;
    }

    ObjectNode named(int depth, String enclosing) {
        String name = oneIn(30) ? anyName() : pick("", "", "", "", "n.") + "T" + names.size(), space = enclosing;
        ObjectNode node = decorated(JSON.objectNode().put("name", name));
        if (oneIn(4)) node.put("namespace", space = pick("n", "m.k", ""));
        if (oneIn(6)) node.putArray("aliases").add(anyName()).add(oneIn(6) ? ".T1" : anyName());
        if (name.contains(".")) space = name.substring(0, name.lastIndexOf('.'));
        names.add(name.contains(".") || space.isEmpty() ? name : space + "." + name);

        if (depth > 0 && !oneIn(4)) {
            ArrayNode fields = node.put("type", oneIn(20) ? "error" : "record").putArray("fields");
            for (int i = 0, count = random.nextInt(5); i < count; i++) fields.add(field(FIELDS[i], depth - 1, space));
        } else if (oneIn(3)) {
            node.put("type", "fixed").put("size", random.nextInt(3));
        } else {
            ArrayNode symbols = node.put("type", "enum").putArray("symbols");
            for (int i = random.nextInt(4); i >= 0; i--) symbols.add(SYMBOLS[i]);
            if (oneIn(4)) node.put("default", "X");
        }
        definitions.add(node);
        return node;
    }

    ArrayNode union(int depth, String space) {
        ArrayNode union = JSON.arrayNode();
        List<String> kinds = new ArrayList<>();
        boolean isLarge = oneIn(60);
        hasLargeUnion |= isLarge;
        for (int i = isLarge ? 24 : random.nextInt(5); i > 0; i--) {
            JsonNode branch = isLarge && i > 4 ? named(1, space) : oneIn(4) ? JSON.textNode("null") : type(depth - 1, space, false);
            String kind = branch.isTextual() ? branch.asText() : branch.path(branch.has("name") ? "name" : "type").asText();
            if (!kinds.contains(kind) || oneIn(30)) union.add(branch);
            kinds.add(kind);
        }
        return union;
    }

    JsonNode type(int depth, String space, boolean mayBeUnion) {
        int choice = random.nextInt(depth > 0 ? 14 : 7);
        if (choice < 2 && !names.isEmpty()) {
            if (oneIn(25) && !definitions.isEmpty()) return pick(definitions).deepCopy();
            String name = oneIn(12) ? anyName() : pick(names);
            if (name.startsWith(space + ".") && oneIn(2)) name = name.substring(space.length() + 1);
            return oneIn(10) ? JSON.objectNode().put("type", name).put("p", 1) : JSON.textNode(name);
        }
        if (choice < 5) return JSON.textNode(pick(PRIMITIVES));
        if (choice == 5) return decorated(JSON.objectNode().put("type", pick(PRIMITIVES)));
        if (choice == 7) return decorated(JSON.objectNode().put("type", "array")).set("items", type(depth - 1, space, true));
        if (choice == 8) return decorated(JSON.objectNode().put("type", "map")).set("values", type(depth - 1, space, true));
        return choice > 10 && mayBeUnion ? union(depth, space) : named(depth, space);
    }

    record Place(JsonNode type, Consumer<JsonNode> replace) { }

    static void findTypes(JsonNode type, Consumer<JsonNode> replace, List<Place> out) {
        out.add(new Place(type, replace));
        for (int i = 0; type.isArray() && i < type.size(); i++) {
            int index = i;
            findTypes(type.get(i), other -> ((ArrayNode) type).set(index, other), out);
        }
        for (String key : List.of("items", "values")) {
            if (type.has(key)) findTypes(type.get(key), other -> ((ObjectNode) type).set(key, other), out);
        }
        for (JsonNode field : type.path("fields")) {
            if (field.has("type")) findTypes(field.get("type"), other -> ((ObjectNode) field).set("type", other), out);
        }
    }

    void changeList(ArrayNode list, JsonNode added) {
        int choice = list.isEmpty() ? 0 : random.nextInt(3);
        JsonNode removed = choice > 0 ? list.remove(random.nextInt(list.size())) : null;
        if (choice < 2) list.insert(random.nextInt(list.size() + 1), choice == 0 ? added : removed);
    }

    void rename(ObjectNode node, String name) {
        if (oneIn(2)) node.putArray("aliases").add(node.get("name"));
        node.put("name", name);
    }

    void damage(ObjectNode node) {
        if (oneIn(4)) node.remove(pick(KEYS));
        else node.set(pick(KEYS), raw(pick(VALUES)));
    }

    void changeFields(ArrayNode fields) {
        int choice = fields.isEmpty() ? 0 : random.nextInt(7);
        if (choice < 3) {
            changeList(fields, field(FIELDS[oneIn(8) ? 0 : 4 + random.nextInt(4)], 1, ""));
            return;
        }
        ObjectNode field = (ObjectNode) fields.get(random.nextInt(fields.size()));
        if (choice == 3) rename(field, FIELDS[4 + random.nextInt(4)]);
        if (choice == 4) field.remove("default");
        if (choice == 5) damage(field);
        if (choice == 6 && oneIn(4)) field.putArray("aliases").add(pick(FIELDS));
    }

    /** Returns a copy with one change. */
    JsonNode changed(JsonNode schema) {
        JsonNode[] root = {schema.deepCopy()};
        List<Place> places = new ArrayList<>();
        findTypes(root[0], other -> root[0] = other, places);
        Place place = pick(places);
        JsonNode type = place.type();
        if (type instanceof ArrayNode union && !oneIn(4)) {
            changeList(union, type(1, "", false));
        } else if (type.isArray()) {
            place.replace().accept(type.has(0) ? type.get(0) : JSON.textNode("int"));
        } else if (oneIn(6)) {
            place.replace().accept(JSON.arrayNode().add(pick(PRIMITIVES)).insert(random.nextInt(2), type));
        } else if (!(type instanceof ObjectNode node) || oneIn(8)) {
            place.replace().accept(oneIn(2) ? JSON.textNode(pick(PRIMITIVES)) : type(1, "", true));
        } else if (node.has("name") && oneIn(5)) {
            rename(node, anyName());
        } else if (node.get("fields") instanceof ArrayNode fields && !oneIn(8)) {
            changeFields(fields);
        } else if (node.get("symbols") instanceof ArrayNode symbols && !oneIn(6)) {
            changeList(symbols, JSON.textNode(pick(SYMBOLS)));
        } else if (node.has("size") && !oneIn(6)) {
            node.put("size", random.nextInt(5) - 1);
        } else {
            damage(node);
        }
        return root[0];
    }
}
