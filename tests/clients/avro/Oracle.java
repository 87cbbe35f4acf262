import com.fasterxml.jackson.core.io.NumberOutput;
import com.fasterxml.jackson.databind.JsonNode;
import java.io.BufferedWriter;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.SystemLimitException;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

/** Oracle SEED PAIRS: prints cases with the results of Apache Avro. tests/unit/schemas/avro_check.c describes the lines. */
public final class Oracle {
    static final PrintWriter OUT = new PrintWriter(new BufferedWriter(new OutputStreamWriter(System.out, StandardCharsets.UTF_8), 1 << 16));
    static Random random;

    static final class NoValue extends Exception {
        private static final long serialVersionUID = 1;
    }

    static void print(String... parts) {
        OUT.print(String.join("\t", parts) + "\n");
    }

    static String hex(byte[] bytes) {
        return HexFormat.of().formatHex(bytes);
    }

    /** Returns the imported schemas, and last the schema itself. */
    static List<Schema> parse(List<String> imports, String text, boolean isNew) {
        Schema.Parser parser = new Schema.Parser(isNew ? NameValidator.STRICT_VALIDATOR : NameValidator.NO_VALIDATION).setValidateDefaults(isNew);
        List<Schema> all = new ArrayList<>();
        for (String imported : imports) all.add(parser.parse(imported));
        all.add(parser.parse(text));

        List<String> names = new ArrayList<>();
        for (Schema type : parser.getTypes().values()) {
            names.add(type.getName());
            if (type.getType() == Schema.Type.ENUM) names.addAll(type.getEnumSymbols());
            if (type.getType() == Schema.Type.RECORD) type.getFields().forEach(field -> names.add(field.name()));
        }
        if (!names.stream().allMatch(name -> NameValidator.UTF_VALIDATOR.validate(name).isOK())) throw new AvroRuntimeException("a name");
        return all;
    }

    @SuppressWarnings("deprecation")
    static Schema printSchema(int slot, List<String> imports, String text, boolean isNew) {
        Schema schema = null;
        String canonical = "", resolved = "";
        try {
            List<Schema> all = parse(imports, text, isNew);
            Schema parsed = all.removeLast();
            canonical = parsed.toString(all, false);
            resolved = parsed.toString();
            if (isNew) parse(imports, canonical, false);
            schema = parsed;
        } catch (RuntimeException e) {
            if ("Schema fields not set yet".equals(e.getMessage())) return null; // A default contains the record that is being defined.
            canonical = "";
            resolved = e.toString().replaceAll("\\p{Cntrl}", " ");
        }
        imports.forEach(imported -> print("import", imported));
        print("schema", "" + slot, isNew ? "new" : "stored", text, canonical, resolved);
        return schema;
    }

    static void printComparison(int slot, Schema reader, Schema writer, boolean hasLargeUnion) {
        List<String> parts = new ArrayList<>(List.of(hasLargeUnion ? "verdict" : "reasons", "" + slot));
        try {
            for (var reason : SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult().getIncompatibilities()) {
                parts.addAll(List.of(reason.getType().name(), reason.getLocation(), reason.getMessage()));
            }
        } catch (AvroRuntimeException e) {
            if (hasLargeUnion) return;
            parts = List.of("exception", "" + slot, e.getMessage());
        }
        print(parts.toArray(String[]::new));
    }

    static byte[] bytes(int count) {
        byte[] bytes = new byte[count];
        random.nextBytes(bytes);
        return bytes;
    }

    static String string() {
        StringBuilder text = new StringBuilder();
        int[] ends = {0x80, 0x80, 0x80, 0x800, 0xd800, 0x110000};
        for (int i = random.nextInt(12); i > 0; i--) {
            int c = random.nextInt(ends[random.nextInt(ends.length)]);
            text.appendCodePoint(c >= 0xd800 && c <= 0xdfff ? 0xfffd : c);
        }
        return text.toString();
    }

    /** JSON has only one NaN, so other numbers avoid its bits. The JSON encoder loses the sign of a float zero, so that is avoided, too. */
    static double special() {
        return new double[] {Double.NaN, Double.POSITIVE_INFINITY, Double.NEGATIVE_INFINITY, -0.0}[random.nextInt(4)];
    }

    static Object value(Schema type, int depth) throws NoValue {
        if (depth > 8) throw new NoValue();
        if (type.getLogicalType() != null) return Logical.value(type, random);
        int count = depth < 4 ? random.nextInt(4) : 0;
        switch (type.getType()) {
            case NULL: return null;
            case BOOLEAN: return random.nextBoolean();
            case INT: return random.nextInt() >> random.nextInt(32);
            case LONG: return random.nextLong() >> random.nextInt(64);
            case FLOAT: return random.nextInt(9) == 0 ? (float) special() + 0f : Float.intBitsToFloat(random.nextInt() & ~(1 << 23));
            case DOUBLE: return random.nextInt(9) == 0 ? special() : Double.longBitsToDouble(random.nextLong() & ~(1L << 52));
            case BYTES: return ByteBuffer.wrap(bytes(random.nextInt(40)));
            case STRING: return string();
            case FIXED: return new GenericData.Fixed(type, bytes(type.getFixedSize()));
            case ENUM:
                if (type.getEnumSymbols().isEmpty()) throw new NoValue();
                return new GenericData.EnumSymbol(type, type.getEnumSymbols().get(random.nextInt(type.getEnumSymbols().size())));
            case UNION:
                if (type.getTypes().isEmpty()) throw new NoValue();
                return value(type.getTypes().get(random.nextInt(type.getTypes().size())), depth);
            case ARRAY:
                List<Object> items = new ArrayList<>();
                while (items.size() < count) items.add(value(type.getElementType(), depth + 1));
                return items;
            case MAP:
                Map<String, Object> entries = new LinkedHashMap<>();
                while (entries.size() < count) entries.put(string(), value(type.getValueType(), depth + 1));
                return entries;
            default:
                GenericData.Record record = new GenericData.Record(type);
                for (Schema.Field field : type.getFields()) record.put(field.pos(), value(field.schema(), depth + 1));
                return record;
        }
    }

    enum Encoding { DIRECT, BLOCKS, JSON }

    static byte[] encoded(Schema schema, Object value, Encoding encoding) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Encoder encoder = switch (encoding) {
            case DIRECT -> EncoderFactory.get().directBinaryEncoder(out, null);
            case BLOCKS -> new EncoderFactory().configureBlockSize(64).blockingBinaryEncoder(out, null);
            case JSON -> EncoderFactory.get().jsonEncoder(schema, out);
        };
        new GenericDatumWriter<>(schema).write(value, encoder);
        encoder.flush();
        return out.toByteArray();
    }

    static String json(Schema schema, Object value) throws IOException {
        return new String(encoded(schema, value, Encoding.JSON), StandardCharsets.UTF_8);
    }

    static void printPayloads(Schema schema) throws IOException {
        if (schema.getType() == Schema.Type.BYTES) return; // Confluent's serializers leave out its length.
        Object value;
        String json;
        try {
            value = value(schema, 0);
            json = json(schema, value);
        } catch (NoValue | StackOverflowError e) { // The JSON encoder cannot prepare for a record that must contain itself.
            return;
        }
        if (json.isEmpty()) return; // It prints nothing for a record without fields.
        byte[] bytes = encoded(schema, value, Encoding.DIRECT);
        print("value", hex(bytes), json, hex(encoded(schema, value, Encoding.BLOCKS)));
        if (bytes.length == 0) return;

        bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
        try {
            BinaryDecoder decoder = DecoderFactory.get().binaryDecoder(bytes, null);
            value = new GenericDatumReader<>(schema, schema, new GenericData().setFastReaderEnabled(false)).read(null, decoder);
            json = decoder.isEnd() ? json(schema, value) : "";
        } catch (SystemLimitException e) {
            return;
        } catch (IOException | RuntimeException | StackOverflowError e) {
            json = "";
        }
        print("damaged", hex(bytes), json);
    }

    /** Powers of two, numbers below the normal range, and short decimals are the difficult ones. */
    static void printNumbers() {
        long bits = random.nextLong();
        int kind = random.nextInt(4);
        double d = Double.longBitsToDouble(kind == 0 ? bits & -1L << 52 : kind == 1 ? bits >>> 12 + random.nextInt(52) : bits);
        float f = Float.intBitsToFloat(kind == 0 ? (int) bits & -1 << 23 : kind == 1 ? (int) bits >>> 9 + random.nextInt(23) : (int) bits);
        if (kind == 2) f = (float) (d = Double.parseDouble(random.nextInt(1000) + "e" + (random.nextInt(60) - 30)));
        if (Double.isFinite(d)) print("double", Double.toHexString(d), NumberOutput.toString(d, true));
        if (Float.isFinite(f)) print("float", Double.toHexString(f), NumberOutput.toString(f, true));
    }

    /** Returns whether both schemas are valid. */
    static boolean printPair() throws IOException {
        Schemas schemas = new Schemas(random);
        boolean isNew = schemas.oneIn(2);
        List<String> imports = new ArrayList<>();
        while (schemas.oneIn(6)) imports.add(schemas.named(2, "").toString());
        JsonNode tree = schemas.oneIn(4) ? schemas.type(3, "", true) : schemas.named(2 + random.nextInt(3), "");
        Schema first = printSchema(0, imports, tree.toString(), isNew);
        if (first == null) return false;

        if (schemas.oneIn(3)) printPayloads(first);
        do {
            tree = schemas.changed(tree);
        } while (schemas.oneIn(2));
        Schema second = printSchema(1, imports, tree.toString(), isNew);
        if (second == null) return false;

        printComparison(0, first, second, schemas.hasLargeUnion);
        printComparison(1, second, first, schemas.hasLargeUnion);
        printNumbers();
        return true;
    }

    public static void main(String[] arguments) throws IOException, NoValue {
        for (String limit : List.of("bytes", "string", "collectionItems")) System.setProperty("org.apache.avro.limits." + limit + ".maxLength", "5000");
        random = new Random(Long.parseLong(arguments[0]));
        for (int left = Integer.parseInt(arguments[1]); left > 0 && !OUT.checkError(); ) {
            for (int i = 0; i < 100 && left > 0; i++) left -= printPair() ? 1 : 0;
            for (int i = 0; i < 100; i++) new Logical(random).print();
        }
        print("end");
        OUT.flush();
    }
}
